namespace OrleansKv.Api.Http;

/// <summary>The fixed limits that apply only to the HTTP interface.</summary>
internal static class ApiLimits
{
    /// <summary>
    /// How much the JSON envelope of a PUT may add to its value, in bytes: the member name and white space.
    /// </summary>
    public const int EnvelopeBytes = 4 * 1024;

    /// <summary>Longest decoded query value, in bytes: a cursor has up to two keys in base64.</summary>
    public const int QueryValueBytes = 2 * ((Limits.KeyBytes * 4 / 3) + 2);

    /// <summary>
    /// Longest first line of a request, in bytes. A range has three keys, which percent-encoding makes three times as
    /// long, and a cursor: about 12 KiB. It is not configurable, since a lower limit would refuse the node's own
    /// cursors.
    /// </summary>
    public const int RequestLineBytes = 16 * Limits.KeyBytes;

    /// <summary>The page size of a listing if the client gives no limit.</summary>
    public const int DefaultPageKeys = 100;

    /// <summary>
    /// How long a watch client may take to receive a large value, while others wait for memory, before it is
    /// disconnected.
    /// </summary>
    public static readonly TimeSpan WatcherTimeout = TimeSpan.FromMilliseconds(500);

    /// <summary>Longest time to live.</summary>
    public static readonly double TtlSeconds = Limits.TimeToLive.TotalSeconds;

    /// <summary>Largest buffer that a thread keeps for its next answer, in bytes.</summary>
    public const int KeptBuffer = 64 * 1024;

    /// <summary>How many bytes of events a watch buffers before it flushes, while more events are ready.</summary>
    public const int EventBytes = 16 * 1024;

    /// <summary>The estimated size, in bytes, of a watch event without its key and value.</summary>
    public const int EventOverhead = 256;

    /// <summary>
    /// How long a watch may be silent before a heartbeat is sent. Proxies close connections that are idle for a minute.
    /// </summary>
    public static readonly TimeSpan WatchSilence = TimeSpan.FromSeconds(15);

    /// <summary>
    /// The Retry-After of a refused request, in seconds: detecting a failed node takes about as long.
    /// </summary>
    public const string RetryAfter = "1";
}
