namespace OrleansKv.Redis.Wire;

/// <summary>Bounds of the Redis port alone, each with its reason. The others are those of the engine.</summary>
internal static class RedisLimits
{
    /// <summary>Clients choose commands by the version. This is the first with IFEQ and DELEX.</summary>
    public const string RedisVersion = "8.4.0";

    public const int RedisVersionNumber = 0x08_04_00;

    /// <summary>Commands of one connection that run side by side: enough to fill a commit.</summary>
    public const int Window = 128;

    /// <summary>Commands of a new connection that run side by side; each small reply adds one.</summary>
    public const int FirstWindow = 16;

    /// <summary>
    /// Commands of one connection that run side by side after a large reply: the next replies are probably large, too.
    /// </summary>
    public const int LargeWindow = 4;

    /// <summary>Keys of one command that are read or changed side by side.</summary>
    public const int ParallelKeys = 32;

    /// <summary>Unused cursors that a node remembers, each with a key, and as many used ones.</summary>
    public const int Cursors = 8192;

    /// <summary>Longest pattern, in bytes: matching takes its length times that of the key at worst.</summary>
    public const int PatternBytes = 2 * Limits.KeyBytes;

    /// <summary>Steps that the patterns of one command may take: some tens of milliseconds.</summary>
    public const int MatchSteps = 10_000_000;

    /// <summary>Further steps for each byte that is looked at, so that ordinary patterns never run out.</summary>
    public const int MatchStepsPerByte = 16;

    /// <summary>Scripts that a node remembers; a client sends a forgotten script again.</summary>
    public const int Scripts = 1024;

    /// <summary>The memory that it took to compile them, together.</summary>
    public const int CachedScriptBytes = 64 * 1024 * 1024;

    /// <summary>
    /// The most memory that compiling one script may take: nested closures can take a thousand times the size of their
    /// text.
    /// </summary>
    public const int CompiledScriptBytes = CachedScriptBytes / 2;

    /// <summary>The longest script: compiling cannot be interrupted.</summary>
    public const int ScriptBytes = 128 * 1024;

    /// <summary>Memory of all subscriptions of a node: about 200,000 with short names.</summary>
    public const int SubscriptionBytes = 64 * 1024 * 1024;

    /// <summary>Longest name of a client or its library, and longest quote in an error, in bytes.</summary>
    public const int NameBytes = 128;

    /// <summary>Silence after which TCP probes a client; the default of Redis.</summary>
    public const int ProbeSeconds = 300;

    /// <summary>How long a watch may take to begin; later commands of its connection wait for it.</summary>
    public static readonly TimeSpan WatchTimeout = TimeSpan.FromSeconds(5);

    /// <summary>After this time KEYS gives up; it holds one of the few places for listings.</summary>
    public static readonly TimeSpan KeysTimeout = TimeSpan.FromSeconds(10);
}
