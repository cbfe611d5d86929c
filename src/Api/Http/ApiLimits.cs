namespace OrleansKv.Api.Http;

/// <summary>Bounds of the HTTP layer alone, each with its reason.</summary>
internal static class ApiLimits
{
    /// <summary>
    /// What the JSON envelope of a PUT may add to its value, in bytes: the member name and white space.
    /// </summary>
    public const int EnvelopeBytes = 4 * 1024;

    /// <summary>Longest decoded query value, in bytes: a cursor has up to two keys in base64.</summary>
    public const int QueryValueBytes = 2 * ((Limits.KeyBytes * 4 / 3) + 2);

    /// <summary>
    /// Longest first line of a request, in bytes. A range has three keys, which percent-encoding makes three times as
    /// long, and a cursor: about 12 KiB. It is no option, since a lower one would refuse the node's own cursors.
    /// </summary>
    public const int RequestLineBytes = 16 * Limits.KeyBytes;

    /// <summary>Keys in a page of a listing if the client gives no limit.</summary>
    public const int DefaultPageKeys = 100;

    /// <summary>
    /// How long a watcher may take to accept a value while others wait for its share of the memory for values.
    /// </summary>
    public static readonly TimeSpan WatcherTimeout = TimeSpan.FromMilliseconds(500);

    /// <summary>Longest time to live.</summary>
    public static readonly double TtlSeconds = Limits.TimeToLive.TotalSeconds;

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
