using OrleansKv.Consensus;
using OrleansKv.Replication.Clocks;

namespace OrleansKv.Replication.Retries;

/// <summary>
/// Fetches a newer <see cref="RetryLog"/> when this node's copy is too old or lacks a retry (rules R104 to R107). All
/// changes that are waiting for one share the next <see cref="RetryLogUpdate"/>.
/// </summary>
internal sealed class RetryLogRounds(
    ITermSource terms, OperationClock clock, RetryLogCopy retryLog, Func<RetryLogCopy.Need, RetryLogUpdate> newUpdate)
{
    /// <summary>
    /// Gets a version of the retry log that is at least as new as the entries require, and has notes of the retries
    /// among the changes if there is room.
    /// </summary>
    /// <param name="route">How the log is written; null: by a proposer of this node.</param>
    /// <returns>Null if no majority answered in time.</returns>
    public ValueTask<RetryLog?> GetAsync(
        ReadOnlySpan<Change> changes, ReadOnlySpan<Entry> entries, Deadline deadline,
        ChangeRoute? route = null)
    {
        var log = retryLog.Current;
        var epoch = terms.Epoch;
        var isEnough = log?.Version.Epoch >= epoch;
        foreach (var change in changes) isEnough = isEnough && !log!.Lacks(change);
        foreach (var entry in entries)
        {
            isEnough = isEnough && !log!.Version.IsBehind(entry);
            epoch = Math.Max(epoch, entry.Epoch);
        }
        return isEnough ? new(log) : new(WaitAsync(new([.. changes], epoch, route), deadline));
    }

    /// <summary>Reads the newest version of the retry log; null if no majority answered in time.</summary>
    public Task<RetryLog?> ReadAsync(Deadline deadline) =>
        WaitAsync(new([], terms.Epoch), deadline);

    private async Task<RetryLog?> WaitAsync(RetryLogCopy.Need need, Deadline deadline)
    {
        var waiter = new RetryLogCopy.Waiter(need);
        using var limit = clock.At(deadline, () => waiter.TrySetResult(null));
        var lanes = retryLog.Waiting;
        var writes = need.Route is not null;
        if (lanes.Add(writes, waiter)) _ = lanes.RunAsync(writes, group => RunAsync(group));
        return await waiter.Task.OffScheduler();
    }

    private async Task RunAsync(List<RetryLogCopy.Waiter> group)
    {
        RetryLogCopy.Need all = new(
            [.. group.SelectMany(one => one.Need.Changes)], group.Max(one => one.Need.Epoch), group[0].Need.Route);
        var log = await newUpdate(all).RunAsync().OffScheduler();
        foreach (var waiter in group) waiter.TrySetResult(log);
    }
}
