using OrleansKv.Consensus;

namespace OrleansKv.Replication.Operations;

/// <summary>
/// This node's copy of the <see cref="RepeatLog"/> (rules R104 to R107). While clients repeat nothing, a change only
/// looks at the copy.
/// </summary>
internal sealed class RepeatLogCopy(ClusterContext cluster)
{
    /// <summary>The result of a repeat that cannot be noted, and whose first attempt is not found.</summary>
    public static readonly WriteResult Full = new WriteResult.NotApplied(
        $"Clients have retried {RepeatLog.Capacity:N0} changes within five minutes. This retry was not applied, but "
        + "its first attempt may still be: retry later.");

    private volatile Copy? _copy;

    public bool IsInUse => cluster.Level() >= FeatureLevel.RepeatLog;

    /// <summary>
    /// Null if it must be read again: a key may have been erased since, with the sign of a repeat (rule R107).
    /// </summary>
    public RepeatLog? Current =>
        _copy is var (log, readAt) && cluster.Now - readAt < cluster.Timing.Grace / 2 ? log : null;

    public bool LacksClear => IsInUse && (_copy?.Log ?? RepeatLog.Empty).Version.Epoch < cluster.Terms.Epoch;

    /// <summary>The changes that need a newer copy.</summary>
    public Lanes<Key, Waiter> Waiting { get; } = new();

    /// <param name="readAt">When its read began, on <see cref="ClusterContext.Now"/>.</param>
    public void Keep(RepeatLog log, long readAt) => _copy = new(log, readAt);

    /// <summary>The change as the log knows it: an attempt whose repeat is noted is a repeat itself (R105).</summary>
    public Change LookUp(RepeatLog log, Change change)
    {
        var (own, noted) = (change.FirstSentAfter, log.FirstSentAfter(change));
        if (!noted.IsNone && cluster.Clock.Latest - noted.Milliseconds >= cluster.Timing.Grace)
            noted = Change.SentLongAgo;
        var isEarlier = !noted.IsNone && (own.IsNone || noted.Milliseconds < own.Milliseconds);
        return isEarlier
            ? change with { Log = log.Version, FirstSentAfter = noted, AbsentUpTo = 0 }
            : change with { Log = log.Version };
    }

    private sealed record Copy(RepeatLog Log, long ReadAt);

    public sealed class Waiter(Change[] changes, long epoch)
        : TaskCompletionSource<RepeatLog?>(TaskCreationOptions.RunContinuationsAsynchronously), IWaiter
    {
        public Change[] Changes => changes;

        /// <summary>The clear epoch that the log must have reached.</summary>
        public long Epoch => epoch;
    }
}
