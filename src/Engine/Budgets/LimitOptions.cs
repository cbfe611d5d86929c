using Microsoft.Extensions.Options;

namespace OrleansKv.Engine;

/// <summary>
/// The configurable limits on client requests: "limits" in the cluster file. They cannot exceed the key and value sizes
/// of the storage format (<see cref="Limits"/>).
/// </summary>
/// <remarks>docs/http.md lists them. The defaults that cost memory scale with <see cref="MemoryLimit"/>.</remarks>
internal sealed class LimitOptions
{
    /// <summary>
    /// The default connection limit. It allows two for each watching client (one for the watch, one for its calls), and
    /// some for other clients.
    /// </summary>
    public const int DefaultConnections = 25_000;

    private const string Section = "limits";
    private const long FullRequestBytes = 128 * 1024 * 1024;

    private long? _maxRequestBytes;

    /// <summary>
    /// The maximum key length, in bytes of UTF-8. Every consensus message about a key includes the key.
    /// </summary>
    [OptionRange(1, Limits.KeyBytes, "bytes")]
    public int MaxKeyBytes { get; set; } = Limits.KeyBytes;

    /// <summary>The maximum value length, in bytes. A value is copied whole to every replica on every change.</summary>
    [OptionRange(1, Limits.ValueBytes, "bytes")]
    public int MaxValueBytes { get; set; } = Limits.ValueBytes;

    /// <summary>
    /// The maximum number of operations in a batch, which counts as one request until its last operation ends.
    /// </summary>
    [OptionRange(1, 1000, "operations")]
    public int MaxBatchOperations { get; set; } = 1000;

    /// <summary>Longest body of a batch, in bytes: it is held in memory whole.</summary>
    [OptionRange(1024, 64 * 1024 * 1024, "bytes")]
    public int MaxBatchBytes { get; set; } = 8 * 1024 * 1024;

    /// <summary>
    /// The maximum total size, in bytes, of the values in a batch's response, which is held in memory whole. The first
    /// value that is read may exceed it, and so may values returned by changes that have already begun.
    /// </summary>
    [OptionRange(1024, 64 * 1024 * 1024, "bytes")]
    public int MaxBatchAnswerBytes { get; set; } = 8 * 1024 * 1024;

    /// <summary>The maximum total size of a request's headers, in bytes. Must leave room for an encoded key.</summary>
    [OptionRange(4096, 1024 * 1024, "bytes")]
    public int MaxHeaderBytes { get; set; } = 32 * 1024;

    /// <summary>The timeout for a request's headers, in seconds, so that a silent client frees its socket.</summary>
    [OptionRange(1, 600, "seconds")]
    public int HeaderSeconds { get; set; } = 10;

    /// <summary>
    /// The minimum transfer rate of a request body or response, in bytes per second, averaged over 5 s. A slow client
    /// ties up the node's memory.
    /// </summary>
    [OptionRange(1, 1024 * 1024, "bytes a second")]
    public int MinBytesPerSecond { get; set; } = 1024;

    /// <summary>
    /// The maximum number of open connections, each of which costs roughly ten kilobytes. At the limit, a new
    /// connection replaces the one that has been idle longest.
    /// </summary>
    [OptionRange(1, 1_000_000, "connections")]
    public int MaxConnections { get; set; } = (int)(DefaultConnections * MemoryLimit.Share);

    /// <summary>
    /// The maximum number of requests in progress, excluding watches. Further requests get a 503, unless their client
    /// has only a few in progress.
    /// </summary>
    [OptionRange(1, 100_000, "requests")]
    public int MaxRequests { get; set; } = 1024;

    /// <summary>
    /// The memory budget, in bytes, for the bodies and values of requests in progress, including copies. Requests
    /// beyond it get a 503.
    /// </summary>
    [OptionRange(4 * 1024 * 1024, 16L * 1024 * 1024 * 1024, "bytes")]
    public long MaxRequestBytes { get => _maxRequestBytes ?? DefaultRequestBytes(); set => _maxRequestBytes = value; }

    /// <summary>
    /// The rate limit and burst size for one client address; further requests get a 429. The default, 0, means no
    /// limit, because behind a proxy all clients have the same address.
    /// </summary>
    [OptionRange(0, 1_000_000, "requests a second")]
    public int MaxRequestsPerSecond { get; set; }

    /// <summary>The maximum number of open watches, each of which keeps a buffer. Further watches get a 503.</summary>
    /// <remarks>Enforced by the store, because it applies to watches over HTTP and over Orleans together.</remarks>
    [OptionRange(1, 100_000, "watchers")]
    public int MaxWatchers { get; set; } = (int)(Limits.DefaultWatchers * MemoryLimit.Share);

    /// <summary>
    /// The memory budget, in bytes, for large values being sent to watchers, including copies. As many bytes again may
    /// be queued; beyond that, watches are closed and their clients resume them.
    /// </summary>
    [OptionRange(4 * 1024 * 1024, 16L * 1024 * 1024 * 1024, "bytes")]
    public long MaxWatchBytes { get; set; } = (long)(64 * 1024 * 1024 * MemoryLimit.Share);

    /// <returns>The limit that is out of range and what to do about it; null if all limits are valid.</returns>
    public string? Problem()
    {
        var result = new LimitOptionsValidator().Validate(Section, this);
        if (!result.Failed) return null;
        // As spelled in the cluster file: limits.maxKeyBytes.
        var failure = result.Failures.First();
        var name = Section.Length + 1;
        return failure[..name] + char.ToLowerInvariant(failure[name]) + failure[(name + 1)..];
    }

    /// <summary>Scales the request budget to the memory limit, but keeps room for the largest batch.</summary>
    private long DefaultRequestBytes() => Math.Clamp(
        Reservation.Copies * ((long)MaxBatchBytes + MaxBatchAnswerBytes), (long)(FullRequestBytes * MemoryLimit.Share),
        FullRequestBytes);
}

/// <summary>Validates the ranges of <see cref="LimitOptions"/>. The code is generated from their attributes.</summary>
[OptionsValidator]
internal sealed partial class LimitOptionsValidator : IValidateOptions<LimitOptions>;
