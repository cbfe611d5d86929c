namespace OrleansKv.TestKit.Histories;

/// <summary>
/// One request on several keys, as its client saw it. A get, a put and a clear are such requests too. Every value that
/// is written to a key must be written to it only once; null stands for no value.
/// </summary>
/// <param name="invoked">In microseconds, on one clock for all clients.</param>
public sealed class Transcribed(long invoked)
{
    public long Invoked => invoked;

    /// <summary>MaxValue: its outcome is unknown, so it may have taken effect at any later time, or never.</summary>
    public long Returned { get; set; } = long.MaxValue;

    /// <summary>What the keys held, before its own writes.</summary>
    public Dictionary<string, string?> Reads { get; } = [];

    /// <summary>What the keys did not hold, as a failed comparison or a count shows.</summary>
    public Dictionary<string, string?> Excluded { get; } = [];

    public Dictionary<string, string?> Writes { get; } = [];

    /// <summary>The times to live of those of its writes that have one.</summary>
    public Dictionary<string, TimeToLive> TimesToLive { get; } = [];

    /// <summary>The expiries that were shown with the values that it read. A comparison shows none.</summary>
    public Dictionary<string, long> ExpiresAt { get; } = [];

    public bool IsOptional => Returned == long.MaxValue;

    public override string ToString() => string.Join(' ', [
        $"[{Invoked}, {(IsOptional ? "?" : Returned)}]",
        .. Reads.Select(read => $"{read.Key}=={read.Value ?? "-"}"),
        .. Excluded.Select(read => $"{read.Key}!={read.Value ?? "-"}"),
        .. Writes.Select(write => $"{write.Key}:={write.Value ?? "-"}"),
        .. TimesToLive.Select(ttl => $"({ttl.Key} {ttl.Value})"),
        .. ExpiresAt.Where(at => at.Value != Expiry.Never).Select(at => $"({at.Key} until {at.Value})")]);
}
