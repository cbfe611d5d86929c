using OrleansKv.Consensus;
using OrleansKv.Replication.Clocks;
using OrleansKv.Replication.Cluster;

namespace OrleansKv.Replication.Operations;

/// <summary>
/// This node's copy of the <see cref="RetryLog"/> (rules R104 to R107). While clients repeat nothing, a change only
/// looks at the copy.
/// </summary>
internal sealed class RetryLogCopy(
    INodeState node, ITermSource terms, OperationClock clock, StoreTime storeTime, PauseDetector pauses,
    ReplicationTiming timing)
{
    /// <summary>
    /// In milliseconds: the longest time that a request may take from its client to this node, and a second by which
    /// the time of the store may be set back meanwhile.
    /// </summary>
    private const long AgeSlack = 5000 + ClockSlack;
    private const long ClockSlack = 1000;

    /// <summary>The result of a repeat that cannot be noted, and whose first attempt is not found.</summary>
    public static readonly WriteResult Full = new WriteResult.NotApplied(
        $"Clients have retried {RetryLog.Capacity:N0} changes within five minutes. This retry was not applied, but "
        + "its first attempt may still be: retry later.")
    { Cause = Cause.RetryLogIsFull };

    private volatile Copy? _copy;

    public bool IsInUse => node.Level >= FeatureLevel.RetryLog;

    /// <summary>
    /// Null if it must be read again: a key may have been erased since, with the sign of a repeat (rule R107).
    /// </summary>
    public RetryLog? Current =>
        _copy is var (log, readAt) && clock.Now - readAt < timing.Grace / 2 ? log : null;

    public bool LacksClear => IsInUse && (_copy?.Log ?? RetryLog.Empty).Version.Epoch < terms.Epoch;

    /// <summary>The changes that need a newer copy.</summary>
    public Lanes<Key, Waiter> Waiting { get; } = new();

    /// <param name="readAt">When its read began, on <see cref="OperationClock.Now"/>.</param>
    public void Keep(RetryLog log, long readAt) => _copy = new(log, readAt);

    /// <summary>
    /// Turns the age of a repeat that has just arrived into the time after which its first attempt was sent, by the
    /// clocks of a majority (rule R60). If it says when a node received that attempt, no delay has to be assumed.
    /// </summary>
    public Change WithSentAfter(Change change)
    {
        if (change.RepeatAge == TimeSpan.Zero) return change;
        if (node.Level < FeatureLevel.Times) return change with { FirstSentAfter = UnixTime.None };
        var age = (change.RepeatAge + pauses.Stall).WholeMilliseconds() + AgeSlack;
        // The ids of an entry are lost with its tombstone, which is erased when it is that old.
        var now = storeTime.Median.Earliest;
        var received = Math.Min(change.FirstSentAfter.Milliseconds, now);
        var sentAfter = age < timing.Grace ? Math.Max(now - age, received - ClockSlack) : 0;
        return change with { FirstSentAfter = sentAfter > 0 ? new(sentAfter) : Change.SentLongAgo };
    }

    /// <summary>The change as the log knows it: an attempt whose repeat is noted is a repeat itself (R105).</summary>
    public Change LookUp(RetryLog log, Change change)
    {
        var (own, noted) = (change.FirstSentAfter, log.FirstSentAfter(change));
        if (!noted.IsNone && storeTime.Median.Latest - noted.Milliseconds >= timing.Grace)
            noted = Change.SentLongAgo;
        var isEarlier = !noted.IsNone && (own.IsNone || noted.Milliseconds < own.Milliseconds);
        return isEarlier
            ? change with { Log = log.Version, FirstSentAfter = noted, AbsentUpTo = 0 }
            : change with { Log = log.Version };
    }

    private sealed record Copy(RetryLog Log, long ReadAt);

    public sealed class Waiter(Change[] changes, long epoch)
        : TaskCompletionSource<RetryLog?>(TaskCreationOptions.RunContinuationsAsynchronously), IWaiter
    {
        public Change[] Changes => changes;

        /// <summary>The clear epoch that the log must have reached.</summary>
        public long Epoch => epoch;
    }
}
