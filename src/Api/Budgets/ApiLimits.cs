namespace OrleansKv.Api.Budgets;

/// <summary>Bounds of the HTTP layer alone, each with its reason.</summary>
internal static class ApiLimits
{
    /// <summary>
    /// What the JSON envelope of a PUT may add to its value, in bytes: the member name and white space.
    /// </summary>
    public const int EnvelopeBytes = 4 * 1024;

    /// <summary>Longest decoded query value, in bytes: a cursor is a key in base64.</summary>
    public const int QueryValueBytes = 2 * Limits.KeyBytes;

    /// <summary>Keys in a page of a listing if the client gives no limit.</summary>
    public const int DefaultPageKeys = 100;

    /// <summary>
    /// Keys requested from the store in one step of a listing with values: bounds what a step holds.
    /// </summary>
    public const int ValuesStep = 16;

    /// <summary>
    /// Listings at a time; the next is refused. Each holds <see cref="Limits.PageBytes"/> of values and a few more.
    /// </summary>
    public const int ParallelLists = 16;

    /// <summary>Bytes of an answer that are sent at a time.</summary>
    public const int SentAtATime = 64 * 1024;

    /// <summary>
    /// The least and the most time, in seconds, that a client may take to accept them, whatever the slowest rate: one
    /// that does not read is cut off within a minute.
    /// </summary>
    public const int MinSendSeconds = 5;

    /// <inheritdoc cref="MinSendSeconds"/>
    public const int MaxSendSeconds = 20;

    /// <summary>
    /// The same for a client that holds what others need, because more than half of it is in use. It also has no longer
    /// to send as much of a body. So slow clients never hold more than half.
    /// </summary>
    public const int ScarceSeconds = 1;

    /// <summary>
    /// How long a watcher may take to accept a value while others wait for its share of the memory for values.
    /// </summary>
    public static readonly TimeSpan WatcherTimeout = TimeSpan.FromMilliseconds(500);

    /// <summary>Events with smaller values, in bytes, do not count in that memory.</summary>
    public const int SmallValue = 16 * 1024;

    /// <summary>Longest time to live.</summary>
    public static readonly double TtlSeconds = Limits.TimeToLive.TotalSeconds;

    /// <summary>Concurrent operations of one batch: a batch is one client among others.</summary>
    public const int BatchParallel = 32;

    /// <summary>
    /// Milliseconds after which a batch starts no more operations: each may take as long as a single request.
    /// </summary>
    public const int BatchTime = 10_000;

    /// <summary>Largest buffer that a thread keeps for its next answer, in bytes.</summary>
    public const int KeptBuffer = 64 * 1024;

    /// <summary>Bytes of events that are sent together while more are available; each watcher holds them.</summary>
    public const int EventBytes = 16 * 1024;

    /// <summary>What an event has besides its value, in bytes: key and id.</summary>
    public const int EventOverhead = 256;

    /// <summary>
    /// Silence of a watch after which a bare heartbeat is sent: proxies close connections that are silent for a minute.
    /// </summary>
    public static readonly TimeSpan WatchSilence = TimeSpan.FromSeconds(15);

    /// <summary>
    /// The Retry-After of a refused request, in seconds: suspecting a node takes about as long.
    /// </summary>
    public const string RetryAfter = "1";
}
