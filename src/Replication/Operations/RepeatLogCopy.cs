using OrleansKv.Consensus;

namespace OrleansKv.Replication.Operations;

/// <summary>
/// This node's copy of the <see cref="RepeatLog"/> (rules R104 to R107). While clients repeat nothing, a change only
/// looks at the copy. All changes that need a newer one share the next read and the next write.
/// </summary>
internal sealed class RepeatLogCopy(ClusterContext cluster)
{
    /// <summary>The result of a repeat that cannot be noted, and whose first attempt is not found.</summary>
    public static readonly WriteResult Full = new WriteResult.NotApplied(
        $"Clients have retried {RepeatLog.Capacity:N0} changes within five minutes. This retry was not applied, but "
        + "its first attempt may still be: retry later.");

    private readonly Lock _gate = new();

    /// <summary>For the next round; null while no round runs. Guarded by the lock.</summary>
    private List<Waiter>? _waiting;

    private volatile Copy? _copy;

    public bool IsInUse => cluster.Level() >= FeatureLevel.RepeatLog;

    /// <summary>
    /// Null if it must be read again: a key may have been erased since, with the sign of a repeat (rule R107).
    /// </summary>
    private RepeatLog? Current =>
        _copy is var (log, readAt) && cluster.Now - readAt < cluster.Timing.Grace / 2 ? log : null;

    /// <summary>A version that is not behind the entries, with notes of the repeats if there is room.</summary>
    /// <param name="deadline">On <see cref="ClusterContext.Now"/>.</param>
    /// <returns>Null if no majority answered in time.</returns>
    public ValueTask<RepeatLog?> GetAsync(ReadOnlySpan<Change> changes, ReadOnlySpan<Entry> entries, long deadline)
    {
        var (log, epoch) = (Current, cluster.Terms.Epoch);
        var isEnough = log?.Version.Epoch >= epoch;
        foreach (var change in changes) isEnough = isEnough && !log!.Lacks(change);
        foreach (var entry in entries)
            (isEnough, epoch) = (isEnough && !log!.Version.IsBehind(entry), Math.Max(epoch, entry.Epoch));
        return isEnough ? new(log) : new(WaitAsync(new([.. changes], epoch), deadline));
    }

    /// <summary>The newest version; null if no majority answered in time.</summary>
    public Task<RepeatLog?> ReadAsync(long deadline) => WaitAsync(new([], cluster.Terms.Epoch), deadline);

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

    /// <summary>Called once a second: the sooner a clear is recorded, the fewer repeats it leaves in doubt.</summary>
    public void Tick()
    {
        if (IsInUse && (_copy?.Log ?? RepeatLog.Empty).Version.Epoch < cluster.Terms.Epoch && cluster.MayPropose())
            _ = ReadAsync(cluster.Deadline);
    }

    private async Task<RepeatLog?> WaitAsync(Waiter waiter, long deadline)
    {
        using var limit = cluster.Time.CreateTimer(
            _ => waiter.TrySetResult(null), null, TimeSpan.FromMilliseconds(Math.Max(1, deadline - cluster.Now)),
            Timeout.InfiniteTimeSpan);
        bool isFirst;
        lock (_gate)
        {
            isFirst = _waiting is null;
            (_waiting ??= []).Add(waiter);
        }
        if (isFirst) _ = RunAsync();
        return await waiter.Task.OffScheduler();
    }

    private async Task RunAsync()
    {
        while (TakeWaiting() is { Count: > 0 } group)
        {
            try
            {
                var began = cluster.Now;
                var log = await UpdateAsync([.. group.SelectMany(one => one.Changes)], group.Max(one => one.Epoch))
                    .OffScheduler();
                if (log is not null) _copy = new(log, began);
                foreach (var waiter in group) waiter.TrySetResult(log);
            }
            catch (Exception e)
            {
                foreach (var waiter in group) waiter.TrySetException(e);
            }
        }
    }

    private List<Waiter> TakeWaiting()
    {
        lock (_gate)
        {
            var group = _waiting!;
            _waiting = group.Count == 0 ? null : [];
            return group;
        }
    }

    /// <summary>Reads the log, and adds what it lacks by compare-and-set.</summary>
    private async Task<RepeatLog?> UpdateAsync(Change[] changes, long epoch)
    {
        var deadline = cluster.Deadline;
        using var proposer = new KeyProposer(RepeatLog.Key, cluster);
        var operations = new KeyOperations(cluster, proposer);
        for (var read = await operations.ChosenAsync(RepeatLog.Key, deadline); read is not null;)
        {
            var log = RepeatLog.Of(read.Entry);
            if (log.Version.Epoch >= epoch && !changes.Any(log.Lacks)) return log;
            // From then on no repeat is applied in an older epoch, so the next version has all of those (rule R106).
            if (log.Version.Epoch < epoch && !await Majority.InstallAsync(cluster, epoch)) return null;
            if (await operations.WaitForClocksAsync(deadline) is not { } latest) return null;
            if (log.With(changes, epoch, cluster.Clock.Earliest, latest) is not { } next) return log;
            var unchanged = log.Version.Revision is > 0 and var revision ? Condition.At(revision) : Condition.Absent;
            read = (await proposer.ProposeAsync(Change.Set(cluster.Ids.Next(), next, unchanged), deadline)).Proven;
        }
        return null;
    }

    /// <param name="ReadAt">When its read began, on <see cref="ClusterContext.Now"/>.</param>
    private sealed record Copy(RepeatLog Log, long ReadAt);

    private sealed class Waiter(Change[] changes, long epoch)
        : TaskCompletionSource<RepeatLog?>(TaskCreationOptions.RunContinuationsAsynchronously)
    {
        public Change[] Changes => changes;

        /// <summary>The clear epoch that the log must have reached.</summary>
        public long Epoch => epoch;
    }
}
