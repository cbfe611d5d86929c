using OrleansKv.Consensus;
using OrleansKv.Replication.Operations.Context;
using OrleansKv.Replication.Operations.Maintenance;
using OrleansKv.Replication.Operations.Proposing;
using OrleansKv.Replication.Operations.Routing;
using OrleansKv.Replication.Replicas;

namespace OrleansKv.Replication.Operations.Transactions;

/// <summary>
/// Runs the transactions that this node receives (docs/internals/protocol/transactions.md), and executes each one
/// again until it is not aborted.
/// </summary>
internal sealed class Coordinator(
    ClusterContext cluster, Replica replica, OwnerClient ownerClient, QuorumOperations quorum, ChangeDispatcher dispatcher)
{
    /// <summary>Rows that are fetched in parallel to measure them: so few that large ones stay in the cache.</summary>
    private const int FetchedTogether = 8;

    private static readonly WriteResult Starved =
        new WriteResult.NotApplied("Other transactions on these keys kept coming first.");

    private readonly InstantRead _instant = new(cluster, replica, ownerClient, quorum.Operations);
    private TransactionQueue? _queue;

    public SlotPool Slots { get; } = new(cluster, ownerClient, quorum.Proposers);

    /// <summary>The transactions that have their turn or wait for it.</summary>
    public int Queued => Queue.Count;

    private TransactionQueue Queue =>
        _queue ?? Interlocked.CompareExchange(ref _queue, new(cluster, ExecuteAsync, OutOfTime), null) ?? _queue;

    /// <param name="deadline">One more round may be spent on the outcome.</param>
    public async Task<WriteResult> RunAsync(TransactionPlan plan, Deadline deadline)
    {
        if (cluster.Refusals.NoVote is { } noVote) return noVote;
        var arrived = cluster.Clock.Now;
        if (await cluster.WaitForClocksAsync(deadline) is not { } now)
            return cluster.Refusals.Explain(KeyOperations.ClocksUnknown);
        var stamp = Dated(plan.Identity) with { LastSentBy = new(now) };
        if (plan.Requests.Count > 0) plan = plan with { Requests = [.. plan.Requests.Select(Dated)] };
        if (!plan.MayBeRetried) return await CarryOutAsync(plan, stamp, deadline);
        var result = await NoteAsync([stamp, .. plan.Requests], deadline) ?? await CarryOutAsync(plan, stamp, deadline);
        // It cannot be applied now, but an earlier attempt may have been (rule R109).
        return result is WriteResult.InsufficientStorage or WriteResult.NotApplied { Cause: Cause.RetryLogIsFull }
            ? cluster.RetryLog.Counted(await _instant.TryAsync(plan, stamp, deadline) ?? result)
            : result;

        Change Dated(Change request) =>
            cluster.RetryLog.WithSentAfter(request.After(TimeSpan.FromMilliseconds(cluster.Clock.Now - arrived)));
    }

    /// <returns>Null once the retries among them are in the retry log (rule R104).</returns>
    private async ValueTask<WriteResult?> NoteAsync(Change[] requests, Deadline deadline)
    {
        // The copy is made current before the keys are locked, so that others do not wait for that.
        if (!requests.Any(request => request.IsRetry))
            return await cluster.GetRetryLogAsync([], [], deadline) is null ? cluster.Refusals.Unanswered : null;
        if (cluster.Refusals.NoRoom is { } noRoom) return noRoom;
        if (await dispatcher.NoteAsync(requests, deadline) is not { } log) return cluster.Refusals.Unanswered;
        return requests.Any(log.Lacks) ? cluster.Refusals.NoRoom ?? cluster.RetryLog.Full : null;
    }

    private async Task<WriteResult> CarryOutAsync(TransactionPlan plan, Change stamp, Deadline deadline)
    {
        // An earlier attempt may be what has made the keys too large (rule R109).
        if (plan.MayWrite.Count > 0 && await RefusalOfSizeAsync(plan, deadline) is { } tooLarge)
            return (stamp.IsRetry ? await _instant.TryAsync(plan, stamp, deadline) : null) ?? tooLarge;
        if (plan.MayWrite.Count > 0 && await LockAsync(plan, stamp, deadline) is { } locked) return locked;
        // A lock may know more: it finds out whether a key without an entry can have lost ids.
        if (await _instant.TryAsync(plan, stamp, deadline) is { } read and not WriteResult.Unknown)
            return read is WriteResult.NotApplied && cluster.Replicas.ReachesMajority
                ? await RefusalOfSizeAsync(plan, cluster.Clock.RoundEnd) ?? read // large histories are a likely cause
                : read;
        if (plan.Sharing == Sharing.Optional) return Starved;
        return await RefusalOfSizeAsync(plan, deadline)
            ?? await LockAsync(plan with { IsOutdated = null }, stamp, deadline) ?? Starved;
    }

    /// <returns>Null if it has turned out to be outdated: then it should not keep the keys from others.</returns>
    private Task<WriteResult?> LockAsync(TransactionPlan plan, Change stamp, Deadline deadline) => IsOutdated(plan)
        ? Task.FromResult<WriteResult?>(null)
        : Queue.RunAsync(new(plan, stamp, deadline)
        {
            IsAlone = plan.Sharing == Sharing.Alone || plan.MoreKeys is not null || plan.Requests.Count > 0,
        });

    private async Task ExecuteAsync(TransactionGroup group)
    {
        var members = group.Members;
        if (members.TrueForAll(member => IsOutdated(member.Plan)))
        {
            members.ForEach(member => member.SetResult(null));
            return;
        }
        // One member that is almost out of time must not fail the others, nor wait for as long as they may.
        var deadline = cluster.Clock.RoundEnd
            .NotBefore(members.MinBy(one => one.Deadline.Milliseconds)!.Deadline)
            .NotAfter(members.MaxBy(one => one.Deadline.Milliseconds)!.Deadline);
        if (await cluster.WaitForClocksAsync(deadline) is not null && !cluster.Clock.IsPast(deadline)
            && await cluster.GetPoliciesAsync(deadline) is { } policies && await Slots.TakeAsync(deadline) is { } slot)
            await new GroupExecution(cluster, ownerClient, Slots, slot, group, policies).RunAsync(deadline);
        else
            members.FindAll(member => member.Deadline.Milliseconds <= deadline.Milliseconds)
                .ForEach(member => member.SetResult(OutOfTime()));
    }

    private WriteResult OutOfTime() => cluster.Refusals.Explain(Starved);

    /// <summary>Each lock carries its whole entry, so a thousand could load a gigabyte before one answers.</summary>
    /// <returns>Null if the keys are small enough in this node's replica, or too few to be worth reading.</returns>
    private async ValueTask<WriteResult?> RefusalOfSizeAsync(TransactionPlan plan, Deadline deadline)
    {
        if (plan.Keys.Count <= plan.MaxLockedBytes / Limits.ValueBytes) return null;
        var (values, bytes) = (0L, 0L);
        foreach (var (index, key) in plan.Keys.Index())
        {
            if (replica.Rows.IsCold(key) && !await FetchAsync(plan.Keys.Skip(index).Take(FetchedTogether), deadline))
                return RowFetching.TooSlow;
            if (!replica.TryReadRow(key, out var row) || row?.Entry is not { } entry) continue;
            if (entry.Epoch != ClearEpochs.Of(key, cluster.Terms.Epoch)) continue;
            // An overdue value expires before it is locked, and stays only in a history.
            var isDue = cluster.StoreTime.IsDue(entry);
            if (!isDue) values += entry.Value?.Bytes.Length ?? 0;
            if (!isDue || entry.History is not null) bytes += entry.Bytes;
            if (values > plan.MaxReadBytes) return TransactionRules.TooMuchRead(plan);
            if (bytes > plan.MaxLockedBytes) return TransactionRules.TooMuchLocked(plan);
        }
        return null;
    }

    private async Task<bool> FetchAsync(IEnumerable<Key> keys, Deadline deadline)
    {
        var fetched = await Task.WhenAll(keys.Select(key => replica.Rows.FetchAsync(key, cluster.Clock, deadline)));
        return !fetched.Contains(false);
    }

    /// <summary>A guess that saves locks on contended keys. A row that is not in memory is not contended.</summary>
    private bool IsOutdated(TransactionPlan plan) => plan.IsOutdated?.Invoke(index =>
        !replica.Rows.IsCold(plan.Keys[index]) && replica.TryReadRow(plan.Keys[index], out var row)
            ? row?.Entry?.Revision ?? 0
            : 0) is true;
}
