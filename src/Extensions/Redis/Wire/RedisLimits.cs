namespace OrleansKv.Redis.Wire;

/// <summary>The limits specific to the Redis port. The engine's limits apply as well.</summary>
internal static class RedisLimits
{
    /// <summary>
    /// The Redis version that the port reports. Clients choose commands by it, and this is the first with IFEQ and
    /// DELEX.
    /// </summary>
    public const string RedisVersion = "8.4.0";

    public const int RedisVersionNumber = 0x08_04_00;

    /// <summary>The most commands of one connection in flight: enough to fill a commit.</summary>
    public const int Window = 128;

    /// <summary>The initial limit on a connection's commands in flight. Each small reply raises it by one.</summary>
    public const int FirstWindow = 16;

    /// <summary>
    /// The limit on a connection's commands in flight after a large reply, since the next replies are probably large
    /// too.
    /// </summary>
    public const int LargeWindow = 4;

    /// <summary>The estimated memory of a command that is queued or running, excluding arguments and keys.</summary>
    public const int CallBytes = 256;

    /// <summary>The estimated memory of a place in a connection's queue of replies, excluding the reply.</summary>
    public const int SlotBytes = 192;

    /// <summary>
    /// The largest reply that needs no reservation. It is about what its command was charged, which it replaces.
    /// </summary>
    public const int FreeReplyBytes = 512;

    /// <summary>The most keys of one command that are read or changed concurrently.</summary>
    public const int ParallelKeys = 32;

    /// <summary>The most unused SCAN cursors that a node remembers. It keeps the same number of used ones.</summary>
    public const int Cursors = 8192;

    /// <summary>Longest pattern, in bytes: matching takes its length times that of the key at worst.</summary>
    public const int PatternBytes = 2 * Limits.KeyBytes;

    /// <summary>The steps of glob matching that one command may take: some tens of milliseconds.</summary>
    public const int MatchSteps = 10_000_000;

    /// <summary>
    /// The extra matching steps allowed for each byte of input, so that ordinary patterns never run out.
    /// </summary>
    public const int MatchStepsPerByte = 16;

    /// <summary>The most scripts in a node's cache. A client sends an evicted script again.</summary>
    public const int Scripts = 1024;

    /// <summary>The memory limit of the script cache, measured as the bytes allocated to compile its scripts.</summary>
    public const int CachedScriptBytes = 64 * 1024 * 1024;

    /// <summary>
    /// The most memory that compiling one script may take: nested closures can take a thousand times the size of their
    /// text.
    /// </summary>
    public const int CompiledScriptBytes = CachedScriptBytes / 2;

    /// <summary>The longest script source, in bytes. It is limited because compiling cannot be interrupted.</summary>
    public const int ScriptBytes = 128 * 1024;

    /// <summary>The memory limit for all subscriptions of a node: enough for about 200,000 with short names.</summary>
    public const int SubscriptionBytes = 64 * 1024 * 1024;

    /// <summary>The most bytes of an argument that are decoded as a name or option, or quoted in an error.</summary>
    public const int NameBytes = 128;

    /// <summary>The idle time before TCP keep-alive probes a client, as in Redis by default.</summary>
    public const int ProbeSeconds = 300;

    /// <summary>How long a watch may take to begin; later commands of its connection wait for it.</summary>
    public static readonly TimeSpan WatchTimeout = TimeSpan.FromSeconds(5);

    /// <summary>The time after which KEYS gives up, since a node runs only a few listings at a time.</summary>
    public static readonly TimeSpan KeysTimeout = TimeSpan.FromSeconds(10);
}
