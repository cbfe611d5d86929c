using OrleansKv.Consensus;
using OrleansKv.Consensus.Codec;
using OrleansKv.Consensus.Slots;

namespace OrleansKv.Replication.Operations;

/// <summary>One attempt at a transaction: lock, decide, commit, release (rules R89 to R94).</summary>
/// <param name="stamp">Has the id and the times of the transaction.</param>
internal sealed class LockingAttempt(
    ClusterContext cluster, KeyOwners owners, SlotPool slots, SlotLease slot, TransactionPlan plan, Change stamp)
{
    private static readonly Dictionary<Key, LockedWrite> NoWrites = [];

    private static readonly WriteResult Undecided =
        new WriteResult.Unknown("The commit was sent, and no majority of the replicas answered in time.");

    private Entry[] _entries = new Entry[plan.Keys.Count];
    private Task<Proposed>[] _locks = new Task<Proposed>[plan.Keys.Count];

    /// <summary>Completes when it holds all locks, with null, or with why it gives up.</summary>
    private volatile TaskCompletionSource<Setback?> _locked = new(TaskCreationOptions.RunContinuationsAsynchronously);

    private int _missing = plan.Keys.Count;
    private long _bytes;
    private AttemptEnd _end = AttemptEnd.Aborted;

    /// <returns>Null if it was aborted, and another attempt may succeed.</returns>
    public async Task<WriteResult?> RunAsync(long deadline)
    {
        cluster.Transactions.Begin(slot.Attempt, () => _locked.TrySetResult(new(null, AttemptEnd.Conflict)));
        var take = new LockStep.Take(new(slot.Attempt, stamp.LastSentBy.Milliseconds));
        for (var i = 0; i < _locks.Length; i++) _locks[i] = LockAsync(i, take, deadline);
        var isDecided = false;
        try
        {
            var setback = await _locked.Task;
            if (setback is null && plan.MoreKeys is not null) setback = await LockMoreAsync(take, deadline);
            if (setback is not null)
            {
                _end = setback.End;
                return setback.Result;
            }
            if (_entries.Any(entry => entry.Epoch != _entries[0].Epoch)) return null; // rule R90
            var states = TransactionRules.States(_entries);
            (var earlier, stamp) = await EarlierAttempts.FindAsync(cluster, plan, stamp, _entries, states, deadline);
            if (earlier is not null) return earlier;
            // The clocks are measured again after a pause: another attempt waits for that.
            if (cluster.Clock is not { IsKnown: true, Latest: var now }) return null;
            var decision = await plan.Decide(states, new(now));
            var writes = TransactionRules.Writes(plan, stamp, _entries, decision);
            if (LockCodec.WriteRecord(writes) is not { } record) return TransactionRules.TooMuchWritten;
            isDecided = true;
            return await CommitAsync(writes, record, deadline);
        }
        finally
        {
            cluster.Transactions.End(slot.Attempt, _end);
            if (!isDecided) _ = AbortAsync();
        }
    }

    /// <summary>The first locks are kept, so all are still held together when it decides.</summary>
    private Task<Setback?> LockMoreAsync(LockStep.Take take, long deadline)
    {
        var held = plan.Keys.Count;
        plan = TransactionRules.Extended(plan, _entries);
        if (plan.Keys.Count == held) return _locked.Task;
        Array.Resize(ref _entries, plan.Keys.Count);
        Array.Resize(ref _locks, plan.Keys.Count);
        (_missing, _locked) = (plan.Keys.Count - held, new(TaskCreationOptions.RunContinuationsAsynchronously));
        for (var i = held; i < _locks.Length; i++) _locks[i] = LockAsync(i, take, deadline);
        return _locked.Task;
    }

    private async Task<Proposed> LockAsync(int index, LockStep.Take take, long deadline)
    {
        var proposed = await owners.StepAsync(plan.Keys[index], take, deadline, () => !_locked.Task.IsCompleted);
        if (proposed is not { Result: WriteResult.Committed, Entry: { } entry } || entry.Lock != take.Lock)
            _locked.TrySetResult(new(FailureOf(proposed.Result), AttemptEnd.Aborted));
        else if (Interlocked.Add(ref _bytes, entry.Value?.Bytes.Length ?? 0) > plan.MaxReadBytes)
            _locked.TrySetResult(new(TransactionRules.TooMuchRead(plan), AttemptEnd.Aborted));
        else
        {
            _entries[index] = entry;
            if (Interlocked.Decrement(ref _missing) == 0) _locked.TrySetResult(null);
        }
        return proposed with { Entry = null };
    }

    /// <summary>Whatever became of the lock, the transaction is not applied.</summary>
    private static WriteResult? FailureOf(WriteResult locking) => locking switch
    {
        WriteResult.Unknown(var reason) => new WriteResult.NotApplied(reason),
        WriteResult.NotApplied or WriteResult.InsufficientStorage => locking,
        _ => null,
    };

    /// <summary>Also without writes: only the slot proves that all locks were held together (rule R91).</summary>
    private async Task<WriteResult?> CommitAsync(Dictionary<Key, LockedWrite> writes, Value record, long deadline)
    {
        var end = Math.Max(deadline, cluster.Now + cluster.Timing.Round);
        var (revision, hasWon) = await slots.DecideAsync(slot.Attempt, record, end);
        if (hasWon is null && writes.Count > 0)
        {
            slots.GiveBack(slot, 0); // its locks stay, until the slot can be read
            _end = AttemptEnd.Unknown;
            return Undecided;
        }
        _ = FinishAsync(hasWon is true ? writes : NoWrites, revision);
        if (hasWon is not true) return null;
        _end = writes.Count > 0 ? AttemptEnd.Committed : AttemptEnd.Unchanged;
        return TransactionRules.Done;
    }

    /// <summary>This node never commits the attempt, so its keys need not wait for the abort.</summary>
    private async Task AbortAsync()
    {
        _ = ReleaseAllAsync(NoWrites);
        slots.GiveBack(slot, (await slots.DecideAsync(slot.Attempt, SlotState.Empty, cluster.Deadline)).Revision);
    }

    /// <summary>The record must stay in the slot until its keys are released (rule R94).</summary>
    private async Task FinishAsync(Dictionary<Key, LockedWrite> writes, long revision) =>
        slots.GiveBack(slot, (await ReleaseAllAsync(writes)).All(isReleased => isReleased) ? revision : 0);

    private Task<bool[]> ReleaseAllAsync(Dictionary<Key, LockedWrite> writes) =>
        Task.WhenAll(plan.Keys.Select((key, i) => ReleaseAsync(key, _locks[i], writes.GetValueOrDefault(key))));

    /// <summary>A release withdraws a lock that waits. One that it has overtaken is released once more.</summary>
    private async Task<bool> ReleaseAsync(Key key, Task<Proposed> locking, LockedWrite? write)
    {
        var (release, isUnderWay) = (new LockStep.Release(slot.Attempt, write), !locking.IsCompleted);
        var released = await owners.StepAsync(key, release, cluster.Deadline);
        if (isUnderWay && (await locking).Result is WriteResult.Committed)
            released = await owners.StepAsync(key, release, cluster.Deadline);
        return released.Result is WriteResult.Committed;
    }

    /// <param name="Result">Of the transaction; null: another attempt follows.</param>
    private sealed record Setback(WriteResult? Result, AttemptEnd End);
}
