using OrleansKv.Consensus;
using OrleansKv.Replication.Operations.Context;

namespace OrleansKv.Replication.Operations.Proposing;

/// <summary>
/// Fetches a newer <see cref="RetryLog"/> when this node's copy is too old or lacks a retry (rules R104 to R107). All
/// changes that are waiting for one share the next <see cref="RetryLogUpdate"/>.
/// </summary>
internal static class RetryLogRounds
{
    /// <summary>
    /// Gets a version of the retry log that is at least as new as the entries require, and has notes of the retries
    /// among the changes if there is room.
    /// </summary>
    /// <param name="route">How the log is written; null: by a proposer of this node.</param>
    /// <returns>Null if no majority answered in time.</returns>
    public static ValueTask<RetryLog?> GetRetryLogAsync(
        this ClusterContext cluster, ReadOnlySpan<Change> changes, ReadOnlySpan<Entry> entries, Deadline deadline,
        ChangeRoute? route = null)
    {
        var log = cluster.RetryLog.Current;
        var epoch = cluster.Terms.Epoch;
        var isEnough = log?.Version.Epoch >= epoch;
        foreach (var change in changes) isEnough = isEnough && !log!.Lacks(change);
        foreach (var entry in entries)
        {
            isEnough = isEnough && !log!.Version.IsBehind(entry);
            epoch = Math.Max(epoch, entry.Epoch);
        }
        return isEnough ? new(log) : new(WaitAsync(cluster, new([.. changes], epoch, route), deadline));
    }

    /// <summary>Reads the newest version of the retry log; null if no majority answered in time.</summary>
    public static Task<RetryLog?> ReadRetryLogAsync(this ClusterContext cluster, Deadline deadline) =>
        WaitAsync(cluster, new([], cluster.Terms.Epoch), deadline);

    private static async Task<RetryLog?> WaitAsync(ClusterContext cluster, RetryLogCopy.Need need, Deadline deadline)
    {
        var waiter = new RetryLogCopy.Waiter(need);
        using var limit = cluster.Clock.At(deadline, () => waiter.TrySetResult(null));
        var lanes = cluster.RetryLog.Waiting;
        var writes = need.Route is not null;
        if (lanes.Add(writes, waiter)) _ = lanes.RunAsync(writes, group => RunAsync(cluster, group));
        return await waiter.Task.OffScheduler();
    }

    private static async Task RunAsync(ClusterContext cluster, List<RetryLogCopy.Waiter> group)
    {
        RetryLogCopy.Need all = new(
            [.. group.SelectMany(one => one.Need.Changes)], group.Max(one => one.Need.Epoch), group[0].Need.Route);
        var log = await new RetryLogUpdate(cluster, all).RunAsync().OffScheduler();
        foreach (var waiter in group) waiter.TrySetResult(log);
    }
}
