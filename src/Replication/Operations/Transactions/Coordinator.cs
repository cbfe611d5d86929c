using OrleansKv.Consensus;
using OrleansKv.Replication.Operations.Context;
using OrleansKv.Replication.Operations.Proposing;
using OrleansKv.Replication.Operations.Routing;
using OrleansKv.Replication.Replicas;

namespace OrleansKv.Replication.Operations.Transactions;

/// <summary>
/// Runs the transactions that this node receives (docs/internals/protocol/transactions.md), and repeats those that are
/// aborted.
/// </summary>
internal sealed class Coordinator(
    ClusterContext cluster, Replica replica, OwnerClient ownerClient, KeyOperations operations,
    LocalProposers proposers, ChangeDispatcher dispatcher)
{
    private static readonly Outcome Starved =
        new Outcome.NotApplied("Too many concurrent transactions on these keys: run fewer at a time.");

    private static readonly Outcome NotBegun =
        new Outcome.NotApplied("The transaction could not begin before its deadline.");

    private static readonly Outcome Backlogged =
        new Outcome.NotApplied("Too many transactions are waiting at this node: send fewer at a time.")
        {
            Cause = Cause.Overloaded,
        };

    private readonly InstantRead _instant = new(cluster, replica, ownerClient, operations);
    private readonly TransactionSizeCheck _size = new(cluster, replica, ownerClient);
    private TransactionQueue? _queue;

    public SlotPool Slots { get; } = new(cluster, ownerClient, proposers);

    /// <summary>The number of transactions that are running under locks, or queued for them.</summary>
    public int Queued => Queue.Count;

    /// <summary>Whether more transactions want locks than this node can run at a time.</summary>
    private bool IsBacklogged => Queued > SlotExecution.Slots;

    private TransactionQueue Queue =>
        _queue ?? Interlocked.CompareExchange(ref _queue, new(cluster, ExecuteAsync, OutOfTime), null) ?? _queue;

    /// <summary>Runs a transaction, or finds the result of its earlier attempt.</summary>
    /// <param name="deadline">The deadline. One more round may follow it, to determine the outcome.</param>
    public async Task<Outcome> RunAsync(TransactionPlan plan, Deadline deadline)
    {
        if (cluster.Refusals.NoVote is { } noVote) return noVote;
        if (await cluster.WaitForClocksAsync(deadline) is not { } now)
            return cluster.Refusals.MostSpecific(KeyOperations.ClocksUnknown);
        var stamp = new ChangeAttempt(plan.Identity) { LastSentBy = new(now) };
        if (!plan.MayBeRetried) return await CarryOutAsync(plan, stamp, deadline);
        var result = await NoteAsync([stamp.Change, .. plan.Requests.Select(one => one.Change)], deadline)
            ?? await CarryOutAsync(plan, stamp, deadline);
        // It cannot be applied now, but an earlier attempt may have been (rule R109).
        if (result is Outcome.InsufficientStorage or Outcome.NotApplied { Cause: Cause.RetryLogIsFull })
            result = cluster.RetryLog.Counted(await _instant.TryAsync(plan, stamp, deadline) ?? result);

        // An earlier attempt may itself have made the keys too large, and a rejection would hide its commit
        // (rule R109). Oversized writes need no such search: they are measured only after an earlier attempt has been
        // ruled out.
        if (result is Outcome.TooLong { Cause: not Cause.TooMuchWritten } && stamp.Change.Fingerprint != 0)
            return await _instant.FindEarlierAsync(plan, stamp, deadline) ?? result;
        return result;
    }

    /// <summary>Records the retries among the requests in the retry log (rule R104).</summary>
    /// <returns>Why that failed; null if it succeeded.</returns>
    private async ValueTask<Outcome?> NoteAsync(Change[] requests, Deadline deadline)
    {
        // Refresh the cached retry log before locking the keys, so that other operations do not wait for that read.
        if (!requests.Any(request => request.IsRetry))
            return await cluster.GetRetryLogAsync([], [], deadline) is null ? cluster.Refusals.Unanswered : null;
        if (cluster.Refusals.NoRoom is { } noRoom) return noRoom;
        if (await dispatcher.NoteAsync(requests, deadline) is not { } log) return cluster.Refusals.Unanswered;
        return requests.Any(log.Lacks) ? cluster.Refusals.NoRoom ?? cluster.RetryLog.Full : null;
    }

    /// <summary>
    /// Runs a transaction under locks if it is likely to write. Otherwise reads its keys without locks, and locks them
    /// only if that does not decide it.
    /// </summary>
    private async Task<Outcome> CarryOutAsync(TransactionPlan plan, ChangeAttempt stamp, Deadline deadline)
    {
        if (plan.MayWrite.Count > 0)
        {
            if (await _size.RefusalAsync(plan, deadline) is { } tooLarge) return tooLarge;
            if (await LockAsync(plan, stamp, deadline) is { } locked) return locked;
        }

        // The transaction only reads, or its comparisons will probably fail (rule R101). An unknown outcome is not
        // final here: locking a key without an entry also reveals whether operation ids can have been erased with it.
        if (await _instant.TryAsync(plan, stamp, deadline) is { } read and not Outcome.Unknown)
        {
            // If the read failed although a majority is reachable, large histories are a likely cause.
            var mayBeTooLarge = read is Outcome.NotApplied && cluster.Replicas.ReachesMajority;
            if (!mayBeTooLarge) return read;
            return await _size.RefusalAsync(plan, cluster.Clock.RoundEnd) ?? read;
        }

        // Only locks can decide the transaction now. If it is optional, its caller runs the commands one by one
        // instead.
        if (plan.Sharing == Sharing.Optional) return Starved;
        if (await _size.RefusalAsync(plan, deadline) is { } refusal) return refusal;
        return await LockAsync(plan with { IsOutdated = null }, stamp, deadline) ?? Starved;
    }

    /// <summary>Queues a transaction to run under locks.</summary>
    /// <returns>Null if its comparisons will probably fail: it should then read without blocking others.</returns>
    private Task<Outcome?> LockAsync(TransactionPlan plan, ChangeAttempt stamp, Deadline deadline) =>
        IsOutdated(plan) ? Task.FromResult<Outcome?>(null) : Queue.RunAsync(new(plan, stamp, deadline)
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
        // A transaction that is almost out of time must not fail the rest of its group, nor wait until their later
        // deadlines.
        var deadline = cluster.Clock.RoundEnd
            .NotBefore(members.MinBy(one => one.Deadline.Milliseconds)!.Deadline)
            .NotAfter(members.MaxBy(one => one.Deadline.Milliseconds)!.Deadline);

        // Under sustained backlog, a group needs time left to start. Otherwise every group would begin just before its
        // deadline, lock its keys, and abort.
        var isBacklogged = IsBacklogged;
        var needed = isBacklogged ? Math.Min(cluster.Timing.Round, cluster.Timing.Operation / 2) * 3 / 4 : 0;
        var lastStart = new Deadline(deadline.Milliseconds - needed);
        var canBegin = await cluster.WaitForClocksAsync(deadline) is not null && !cluster.Clock.IsPast(lastStart);
        var policies = canBegin ? await cluster.GetPoliciesAsync(deadline) : null;
        if (policies is not null && await Slots.TakeAsync(deadline, lastStart) is { } slot)
        {
            await new GroupExecution(cluster, ownerClient, Slots, slot, group, policies).RunAsync(deadline);
            return;
        }

        // Nothing was locked. Members with a later deadline return to the queue.
        members.FindAll(member => member.Deadline.Milliseconds <= deadline.Milliseconds)
            .ForEach(member => member.SetResult(cluster.Refusals.MostSpecific(isBacklogged ? Backlogged : NotBegun)));
    }

    /// <summary>
    /// The result of a transaction that timed out in the queue: overload if all commit slots are in use, and otherwise
    /// contention, because transactions that wait for one busy key use few slots.
    /// </summary>
    private Outcome OutOfTime() =>
        cluster.Refusals.MostSpecific(IsBacklogged && Slots.Users >= SlotExecution.Slots ? Backlogged : Starved);

    /// <summary>
    /// Guesses from this node's replica whether a compared revision is already outdated, which saves locks on contended
    /// keys. A row that is not in memory is not contended.
    /// </summary>
    private bool IsOutdated(TransactionPlan plan) => plan.IsOutdated?.Invoke(index =>
        !replica.Rows.IsCold(plan.Keys[index]) && replica.TryReadLocal(plan.Keys[index]) is { } held
            ? held.Revision
            : default) is true;
}
