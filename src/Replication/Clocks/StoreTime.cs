using System.Collections.Immutable;
using OrleansKv.Consensus;

namespace OrleansKv.Replication.Clocks;

/// <summary>
/// The store's time, by which keys expire: the median of all voters' wall clocks (rule R46). Timers and timestamps come
/// from the local machine.
/// </summary>
internal sealed class StoreTime(TimeProvider machine, IVoterClocks voters) : TimeProvider
{
    public ImmutableArray<IVoterClock> Voters => voters.Clocks;

    /// <summary>This node's wall clock in Unix milliseconds, never negative. Expiry uses the median instead.</summary>
    public long OwnUnixNow => Math.Max(0, machine.GetUtcNow().ToUnixTimeMilliseconds());

    /// <summary>The monotonic clock of the machine in milliseconds, which all its processes share.</summary>
    internal long Uptime => (long)machine.GetElapsedTime(0).TotalMilliseconds;

    public ClockReading Median
    {
        get
        {
            var all = Voters;
            Span<ClockReading> clocks = stackalloc ClockReading[all.Length];
            for (var i = 0; i < clocks.Length; i++)
                clocks[i] = all[i].Clock ?? new(OwnUnixNow, OwnUnixNow);
            return ClockReading.Median(clocks);
        }
    }

    public override long TimestampFrequency => machine.TimestampFrequency;

    /// <summary>Whether the entry has expired by the clocks of a majority (rule R48).</summary>
    public bool IsDue(Entry entry) => entry.ExpiresAt != 0 && entry.IsOverdue(Median.Earliest);

    public override DateTimeOffset GetUtcNow() => DateTimeOffset.FromUnixTimeMilliseconds(Median.Earliest);

    public override long GetTimestamp() => machine.GetTimestamp();

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
        machine.CreateTimer(callback, state, dueTime, period);
}

/// <summary>The clocks whose median is the store's time.</summary>
internal interface IVoterClocks
{
    ImmutableArray<IVoterClock> Clocks { get; }
}

/// <summary>A voter as one of the clocks of the cluster.</summary>
internal interface IVoterClock
{
    NodeId Node { get; }

    /// <summary>Whether a request sent now is likely to be answered.</summary>
    bool IsReachable { get; }

    /// <summary>Whether a pong is likely to arrive: the node is reachable, or is just being connected to.</summary>
    bool IsExpected => IsReachable;

    /// <summary>The clock of the node; null if it is the clock of this process.</summary>
    ClockReading? Clock => null;
}
