using OrleansKv.Consensus;
using OrleansKv.Replication.Clocks;
using OrleansKv.Replication.Policies;
using OrleansKv.Replication.Quorums;
using OrleansKv.Replication.Replicas;
using OrleansKv.Replication.Retries;

namespace OrleansKv.Replication.Transactions;

/// <summary>
/// Runs the transactions that this node receives (docs/internals/protocol/transactions.md), and repeats those that are
/// aborted.
/// </summary>
internal sealed class Coordinator(
    ReplicaSet replicas, OperationClock clock, ClockWait clockWait, Refusals refusals, PolicyReader policyReader,
    Replica replica, InstantRead instant, TransactionSizeCheck size, SlotPool slots, RetryGuard retries,
    ChangeRoute route, Func<SlotLease, TransactionGroup, PolicyTable, GroupExecution> newExecution)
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

    private TransactionQueue? _queue;

    public SlotPool Slots => slots;

    /// <summary>The number of transactions that are running under locks, or queued for them.</summary>
    public int Queued => Queue.Count;

    /// <summary>Whether more transactions want locks than this node can run at a time.</summary>
    private bool IsBacklogged => Queued > SlotExecution.Slots;

    private TransactionQueue Queue =>
        _queue ?? Interlocked.CompareExchange(ref _queue, new TransactionQueue(clock, ExecuteAsync, OutOfTime), null)
            ?? _queue;

    /// <summary>Runs a transaction, or finds the result of its earlier attempt.</summary>
    /// <param name="deadline">The deadline. One more round may follow it, to determine the outcome.</param>
    public async Task<Outcome> RunAsync(TransactionPlan plan, Deadline deadline)
    {
        if (refusals.NoVote is { } noVote) return noVote;
        if (await clockWait.UntilKnownAsync(deadline) is not { } now)
            return refusals.MostSpecific(Refusals.ClocksUnknown);
        var stamp = new ChangeAttempt(plan.Identity) { LastSentBy = new(now) };
        if (!plan.MayBeRetried) return await CarryOutAsync(plan, stamp, deadline);
        var result = await retries.NoteTransactionAsync(plan, route, deadline)
            ?? await CarryOutAsync(plan, stamp, deadline);
        // It cannot be applied now, but an earlier attempt may have been (rule R109).
        if (result is Outcome.InsufficientStorage or Outcome.NotApplied { Cause: Cause.RetryLogIsFull })
            result = retries.Counted(await instant.TryAsync(plan, stamp, deadline) ?? result);

        // An earlier attempt may itself have made the keys too large, and a rejection would hide its commit
        // (rule R109). Oversized writes need no such search: they are measured only after an earlier attempt has been
        // ruled out.
        if (result is Outcome.TooLong { Cause: not Cause.TooMuchWritten } && stamp.Change.Fingerprint != 0)
            return await instant.FindEarlierAsync(plan, stamp, deadline) ?? result;
        return result;
    }

    /// <summary>
    /// Runs a transaction under locks if it is likely to write. Otherwise reads its keys without locks, and locks them
    /// only if that does not decide it.
    /// </summary>
    private async Task<Outcome> CarryOutAsync(TransactionPlan plan, ChangeAttempt stamp, Deadline deadline)
    {
        if (plan.MayWrite.Count > 0)
        {
            if (await size.RefusalAsync(plan, deadline) is { } tooLarge) return tooLarge;
            if (await LockAsync(plan, stamp, deadline) is { } locked) return locked;
        }

        // The transaction only reads, or its comparisons will probably fail (rule R101). An unknown outcome is not
        // final here: locking a key without an entry also reveals whether operation ids can have been erased with it.
        if (await instant.TryAsync(plan, stamp, deadline) is { } read and not Outcome.Unknown)
        {
            // If the read failed although a majority is reachable, large histories are a likely cause.
            var mayBeTooLarge = read is Outcome.NotApplied && replicas.ReachesMajority;
            if (!mayBeTooLarge) return read;
            return await size.RefusalAsync(plan, clock.RoundEnd) ?? read;
        }

        // Only locks can decide the transaction now. If it is optional, its caller runs the commands one by one
        // instead.
        if (plan.Sharing == Sharing.Optional) return Starved;
        if (await size.RefusalAsync(plan, deadline) is { } refusal) return refusal;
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
        var deadline = clock.RoundEnd
            .NotBefore(members.MinBy(one => one.Deadline.Milliseconds)!.Deadline)
            .NotAfter(members.MaxBy(one => one.Deadline.Milliseconds)!.Deadline);

        // Under sustained backlog, a group needs time left to start. Otherwise every group would begin just before its
        // deadline, lock its keys, and abort.
        var isBacklogged = IsBacklogged;
        var needed = isBacklogged ? Math.Min(clock.Timing.Round, clock.Timing.Operation / 2) * 3 / 4 : 0;
        var lastStart = new Deadline(deadline.Milliseconds - needed);
        var canBegin = await clockWait.UntilKnownAsync(deadline) is not null && !clock.IsPast(lastStart);
        var policies = canBegin ? await policyReader.GetAsync(deadline) : null;
        if (policies is not null && await Slots.TakeAsync(deadline, lastStart) is { } slot)
        {
            await newExecution(slot, group, policies).RunAsync(deadline);
            return;
        }

        // Nothing was locked. Members with a later deadline return to the queue.
        members.FindAll(member => member.Deadline.Milliseconds <= deadline.Milliseconds)
            .ForEach(member => member.SetResult(refusals.MostSpecific(isBacklogged ? Backlogged : NotBegun)));
    }

    /// <summary>
    /// The result of a transaction that timed out in the queue: overload if all commit slots are in use, and otherwise
    /// contention, because transactions that wait for one busy key use few slots.
    /// </summary>
    private Outcome OutOfTime() =>
        refusals.MostSpecific(IsBacklogged && Slots.Users >= SlotExecution.Slots ? Backlogged : Starved);

    /// <summary>
    /// Guesses from this node's replica whether a compared revision is already outdated, which saves locks on contended
    /// keys. A row that is not in memory is not contended.
    /// </summary>
    private bool IsOutdated(TransactionPlan plan) => plan.IsOutdated?.Invoke(index =>
        !replica.Rows.IsCold(plan.Keys[index]) && replica.TryReadLocal(plan.Keys[index]) is { } held
            ? held.Revision
            : default) is true;
}
