using OrleansKv.Consensus;

namespace OrleansKv.Replication.Operations;

/// <summary>
/// Reads and writes the <see cref="RetryLog"/> when this node's copy is not enough (rules R104 to R107). All changes
/// that need a newer one share the next read and the next write.
/// </summary>
internal static class RetryLogRounds
{
    /// <summary>A version that is not behind the entries, with notes of the repeats if there is room.</summary>
    /// <returns>Null if no majority answered in time.</returns>
    public static ValueTask<RetryLog?> GetRetryLogAsync(
        this ClusterContext cluster, ReadOnlySpan<Change> changes, ReadOnlySpan<Entry> entries, Deadline deadline)
    {
        var (log, epoch) = (cluster.RetryLog.Current, cluster.Terms.Epoch);
        var isEnough = log?.Version.Epoch >= epoch;
        foreach (var change in changes) isEnough = isEnough && !log!.Lacks(change);
        foreach (var entry in entries)
            (isEnough, epoch) = (isEnough && !log!.Version.IsBehind(entry), Math.Max(epoch, entry.Epoch));
        return isEnough ? new(log) : new(WaitAsync(cluster, new([.. changes], epoch), deadline));
    }

    /// <summary>The newest version; null if no majority answered in time.</summary>
    public static Task<RetryLog?> ReadRetryLogAsync(this ClusterContext cluster, Deadline deadline) =>
        WaitAsync(cluster, new([], cluster.Terms.Epoch), deadline);

    /// <summary>Called once a second: the sooner a clear is recorded, the fewer repeats it leaves in doubt.</summary>
    public static void RecordClears(this ClusterContext cluster)
    {
        if (cluster.RetryLog.LacksClear && cluster.Node.HasVote)
            _ = cluster.ReadRetryLogAsync(cluster.Clock.Deadline);
    }

    private static async Task<RetryLog?> WaitAsync(
        ClusterContext cluster, RetryLogCopy.Waiter waiter, Deadline deadline)
    {
        using var limit = cluster.Clock.At(deadline, () => waiter.TrySetResult(null));
        var lane = cluster.RetryLog.Waiting;
        if (lane.Add(RetryLog.Key, waiter)) _ = lane.RunAsync(RetryLog.Key, group => RunAsync(cluster, group));
        return await waiter.Task.OffScheduler();
    }

    private static async Task RunAsync(ClusterContext cluster, List<RetryLogCopy.Waiter> group)
    {
        var began = cluster.Clock.Now;
        var log = await UpdateAsync(cluster, [.. group.SelectMany(one => one.Changes)], group.Max(one => one.Epoch))
            .OffScheduler();
        if (log is not null) cluster.RetryLog.Keep(log, began);
        foreach (var waiter in group) waiter.TrySetResult(log);
    }

    /// <summary>Reads the log, and adds what it lacks by compare-and-set.</summary>
    private static async Task<RetryLog?> UpdateAsync(ClusterContext cluster, Change[] changes, long epoch)
    {
        var deadline = cluster.Clock.Deadline;
        using var proposer = new KeyProposer(RetryLog.Key, cluster);
        var operations = new KeyOperations(cluster, proposer);
        for (var read = await operations.ChosenAsync(RetryLog.Key, deadline); read is not null;)
        {
            var log = RetryLog.Of(read.Entry);
            if (log.Version.Epoch >= epoch && !changes.Any(log.Lacks)) return log;
            // From then on no repeat is applied in an older epoch, so the next version has all of those (rule R106).
            if (log.Version.Epoch < epoch && !await Majority.InstallAsync(cluster, epoch)) return null;
            if (await operations.WaitForClocksAsync(deadline) is not { } latest) return null;
            if (log.With(changes, epoch, cluster.StoreTime.Median.Earliest, latest) is not { } next) return log;
            var unchanged = log.Version.Revision is > 0 and var revision ? Condition.At(revision) : Condition.Absent;
            read = (await proposer.ProposeAsync(Change.Set(cluster.Ids.Next(), next, unchanged), deadline)).Proven;
        }
        return null;
    }
}
