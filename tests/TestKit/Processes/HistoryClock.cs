using OrleansKv.TestKit.Histories;

namespace OrleansKv.TestKit.Processes;

/// <summary>
/// The time of a history of real nodes. It follows this machine's time of day, as the nodes' expiries do.
/// </summary>
public sealed class HistoryClock
{
    /// <summary>
    /// The bounds for nodes on this machine. A slow machine cannot make a value expire early. It can delay a ping for
    /// long, so the other bound is only a guard, like that against hangs.
    /// </summary>
    public static readonly ClockBounds Bounds = new(250 * ClockBounds.Millisecond, 60 * ClockBounds.Second);

    private readonly Lock _gate = new();
    private readonly DateTimeOffset _start = DateTimeOffset.UtcNow;
    private long _last;

    /// <summary>The present time, which is above every earlier stamp even if the clock was set back.</summary>
    public long Stamp()
    {
        lock (_gate) return _last = Math.Max(_last + 1, TimeOf(DateTimeOffset.UtcNow));
    }

    /// <summary>Converts a time of day, such as the expiry that a read shows. Null is never.</summary>
    public long TimeOf(DateTimeOffset? time) => (time - _start)?.Ticks / TimeSpan.TicksPerMicrosecond ?? Expiry.Never;
}
