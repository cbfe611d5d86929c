using Microsoft.Extensions.Options;

namespace OrleansKv.Engine;

/// <summary>
/// The limits of a node's ports: "limits" in the cluster file. The sizes of one record (<see cref="Limits"/>)
/// are part of the format and bound these.
/// </summary>
/// <remarks>docs/http.md has them as a table.</remarks>
public sealed class LimitOptions
{
    /// <summary>A client that watches has a second connection for its calls, and other clients need some.</summary>
    public const int DefaultConnections = 25_000;

    private const string Section = "limits";

    /// <summary>Longest key, in bytes of UTF-8: it travels in every message of its register.</summary>
    [OptionRange(1, Limits.KeyBytes, "bytes")]
    public int MaxKeyBytes { get; set; } = Limits.KeyBytes;

    /// <summary>Longest value, in bytes: it is copied whole to every replica on every change.</summary>
    [OptionRange(1, Limits.ValueBytes, "bytes")]
    public int MaxValueBytes { get; set; } = Limits.ValueBytes;

    /// <summary>Operations in one batch: it is one request until the last one ends.</summary>
    [OptionRange(1, 1000, "operations")]
    public int MaxBatchOperations { get; set; } = 1000;

    /// <summary>Longest body of a batch, in bytes: it is held in memory whole.</summary>
    [OptionRange(1024, 64 * 1024 * 1024, "bytes")]
    public int MaxBatchBytes { get; set; } = 8 * 1024 * 1024;

    /// <summary>Bytes of values in one batch's answer, and one value more: it is held in memory whole.</summary>
    [OptionRange(1024, 64 * 1024 * 1024, "bytes")]
    public int MaxBatchAnswerBytes { get; set; } = 8 * 1024 * 1024;

    /// <summary>All headers of a request, in bytes: a key in them is encoded.</summary>
    [OptionRange(4096, 1024 * 1024, "bytes")]
    public int MaxHeaderBytes { get; set; } = 32 * 1024;

    /// <summary>Longest wait for a request's headers, in seconds: a client that sends none holds a socket.</summary>
    [OptionRange(1, 600, "seconds")]
    public int HeaderSeconds { get; set; } = 10;

    /// <summary>
    /// Slowest body or answer, in bytes a second over five seconds: a slow client holds memory of the node.
    /// </summary>
    [OptionRange(1, 1024 * 1024, "bytes a second")]
    public int MinBytesPerSecond { get; set; } = 1024;

    /// <summary>
    /// Open connections. For the next one, the connection that has been idle longest is closed. Each costs some ten
    /// kilobytes.
    /// </summary>
    [OptionRange(1, 1_000_000, "connections")]
    public int MaxConnections { get; set; } = DefaultConnections;

    /// <summary>Requests in progress, without watches; the next is a 503, unless its client has few.</summary>
    [OptionRange(1, 100_000, "requests")]
    public int MaxRequests { get; set; } = 1024;

    /// <summary>
    /// Bytes of bodies and values that requests in progress hold, and their copies; the next is a 503.
    /// </summary>
    [OptionRange(4 * 1024 * 1024, 16L * 1024 * 1024 * 1024, "bytes")]
    public long MaxRequestBytes { get; set; } = 128 * 1024 * 1024;

    /// <summary>
    /// Requests a second from one address, and as many in a burst; the next is a 429. 0, the default, is no limit:
    /// behind a proxy all clients have one address.
    /// </summary>
    [OptionRange(0, 1_000_000, "requests a second")]
    public int MaxRequestsPerSecond { get; set; }

    /// <summary>Open watches; the next is a 503. Each keeps a buffer.</summary>
    /// <remarks>Enforced by the store, because it applies to watches over HTTP and over Orleans together.</remarks>
    [OptionRange(1, 100_000, "watchers")]
    public int MaxWatchers { get; set; } = Limits.DefaultWatchers;

    /// <summary>
    /// Bytes of large values on their way to watchers, and their copies; as many again may wait. Then watches end, and
    /// clients resume them.
    /// </summary>
    [OptionRange(4 * 1024 * 1024, 16L * 1024 * 1024 * 1024, "bytes")]
    public long MaxWatchBytes { get; set; } = 64 * 1024 * 1024;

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
}

/// <summary>Checks the ranges; its code is generated from the attributes.</summary>
[OptionsValidator]
internal sealed partial class LimitOptionsValidator : IValidateOptions<LimitOptions>;
