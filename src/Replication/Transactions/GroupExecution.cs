using OrleansKv.Consensus;
using OrleansKv.Consensus.Slots;
using OrleansKv.Replication.Clocks;
using OrleansKv.Replication.Proposing;
using OrleansKv.Replication.Quorums;
using OrleansKv.Replication.Retries;
using OrleansKv.Replication.Routing;

namespace OrleansKv.Replication.Transactions;

/// <summary>One execution (try) of a group of transactions: lock, decide, commit, release (rules R89 to R94).</summary>
internal sealed class GroupExecution(
    ReplicaSet replicas, OperationClock clock, StoreTime storeTime, ClockAgreement agreement, Refusals refusals,
    EarlierCommits earlierCommits, OpenExecutions executions, OwnerClient ownerClient, SlotPool slots, SlotLease slot,
    TransactionGroup group, PolicyTable policies)
{
    private static readonly Dictionary<Key, LockedWrite> NoWrites = [];

    private static readonly Outcome Undecided =
        new Outcome.Unknown("The commit was sent, and no majority of the replicas answered in time.");

    private Entry[] _entries = new Entry[group.Keys.Count];
    private Task<Outcome>[] _locks = new Task<Outcome>[group.Keys.Count];

    /// <summary>Completes with null when all locks are held, or with the reason why the execution gives up.</summary>
    private volatile TaskCompletionSource<Setback?> _locked = new(TaskCreationOptions.RunContinuationsAsynchronously);

    private int _missing = group.Keys.Count;
    private long _valueBytes;
    private long _entryBytes;
    private ExecutionEnd _end = ExecutionEnd.Aborted;

    private TransactionPlan First => group.Members[0].Plan;

    /// <summary>
    /// Locks the keys, decides the transactions and commits them. A member that afterward has neither a task result nor
    /// an <c>Outcome</c> was not applied, and may run again.
    /// </summary>
    public async Task RunAsync(Deadline deadline)
    {
        executions.Begin(slot.Execution, () => _locked.TrySetResult(new(null, ExecutionEnd.Conflict)));
        for (var i = 0; i < _locks.Length; i++) _locks[i] = LockAsync(i, deadline);
        var decided = new List<GroupMember>();
        Outcome? result = null;
        try
        {
            var setback = await _locked.Task;
            TransactionPlan? extended = null;
            if (setback is null && First.MoreKeys is not null)
            {
                extended = TransactionRules.Extended(First, _entries);
                setback = await LockMoreAsync(extended, deadline);
            }
            if (setback is not null)
            {
                Fail(setback);
                return;
            }

            // A clear came between the locks, so these entries never existed at the same time (rule R90).
            if (_entries.Any(entry => entry.Epoch != _entries[0].Epoch)) return;
            var decision = new GroupDecision(clock, storeTime, agreement, earlierCommits, group, _entries, policies);
            await decision.RunAsync(extended);
            decided = decision.Decided;
            if (decided.Count > 0) result = await CommitAsync(decision.Writes, decision.Record, deadline);
        }
        finally
        {
            executions.End(slot.Execution, _end);
            if (decided.Count == 0) _ = AbortAsync();
        }
        // A read-only transaction is never in doubt: unless the commit succeeded, it simply runs again.
        foreach (var member in decided)
            if (result is Outcome.Committed || (result is not null && member.Plan.MayWrite.Count > 0))
                member.Outcome = result;
    }

    /// <summary>
    /// Fails the transactions that a failed lock affects. The others run again, because the cause may be another
    /// member's key or deadline (rule R114).
    /// </summary>
    private void Fail(Setback setback)
    {
        _end = setback.End;
        if (setback.Result is not { } failure) return;
        var concernsAll = group.Members.Count == 1 || failure is Outcome.InsufficientStorage
            || refusals.NoVote is not null || replicas.LacksMajority;
        var naming = group.Members.FindAll(member => setback.Key is { } key && member.Plan.Keys.Contains(key));
        foreach (var member in group.Members)
            if (concernsAll || (naming.Count < group.Members.Count && naming.Contains(member)))
                member.TrySetResult(failure);
            else member.IsAlone |= failure is Outcome.TooLong;
    }

    /// <summary>
    /// Locks the additional keys that a transaction selected after reading its first keys. The first locks are kept, so
    /// all are held together when the transaction is decided.
    /// </summary>
    private Task<Setback?> LockMoreAsync(TransactionPlan extended, Deadline deadline)
    {
        var held = group.Keys.Count;
        group.Extend(extended);
        if (group.Keys.Count == held) return _locked.Task;
        Array.Resize(ref _entries, group.Keys.Count);
        Array.Resize(ref _locks, group.Keys.Count);
        _missing = group.Keys.Count - held;
        _locked = new(TaskCreationOptions.RunContinuationsAsynchronously);
        for (var i = held; i < _locks.Length; i++) _locks[i] = LockAsync(i, deadline);
        return _locked.Task;
    }

    /// <summary>Locks a key, and passes an exception to the execution, which would otherwise wait forever.</summary>
    private async Task<Outcome> LockAsync(int index, Deadline deadline)
    {
        try
        {
            var take = new LockStep.Take(group.LockOf(index, slot.Execution));
            var (result, entry) =
                await ownerClient.StepAsync(group.Keys[index], take, deadline, () => !_locked.Task.IsCompleted);
            if (result is not Outcome.Committed || entry is null || entry.Lock != take.Lock)
                _locked.TrySetResult(new(FailureOf(result), ExecutionEnd.Aborted, group.Keys[index]));
            else
                AddLocked(index, entry);
            return result;
        }
        catch (Exception e)
        {
            _locked.TrySetException(e);
            throw;
        }
    }

    /// <summary>Keeps the entry of a locked key, unless the keys together are too large.</summary>
    private void AddLocked(int index, Entry entry)
    {
        if (Interlocked.Add(ref _valueBytes, entry.Value?.Bytes.Length ?? 0) > First.MaxValueBytes)
            _locked.TrySetResult(new(TransactionRules.TooMuchRead(First), ExecutionEnd.Aborted));
        else if (Interlocked.Add(ref _entryBytes, entry.Bytes) > First.MaxLockedBytes)
            _locked.TrySetResult(new(TransactionRules.TooMuchLocked(First), ExecutionEnd.Aborted));
        else
        {
            _entries[index] = entry.WithoutPast();
            if (Interlocked.Decrement(ref _missing) == 0) _locked.TrySetResult(null);
        }
    }

    /// <summary>
    /// Maps a failed lock to the transaction's result. The transaction is not applied even if the lock's outcome is
    /// unknown. Returns null if it should be retried.
    /// </summary>
    private static Outcome? FailureOf(Outcome locking) => locking switch
    {
        Outcome.Unknown(var reason) => new Outcome.NotApplied(reason),
        Outcome.NotApplied or Outcome.InsufficientStorage => locking,
        _ => null,
    };

    /// <summary>
    /// Stores the commit record and begins to release the keys. Even without writes the record is needed, because only
    /// it proves that all locks were held together (rule R91).
    /// </summary>
    private async Task<Outcome?> CommitAsync(Dictionary<Key, LockedWrite> writes, Value record, Deadline deadline)
    {
        var end = deadline.NotBefore(clock.RoundEnd);
        var (revision, hasWon) = await slots.GiveBackOnErrorAsync(slot, slots.DecideAsync(slot.Execution, record, end));

        // The commit may be chosen. Releasing the keys without their writes could lose a part of it (rule R92).
        if (hasWon is null && writes.Count > 0)
        {
            slots.GiveBack(slot, 0); // its locks stay, until the slot can be read
            _end = ExecutionEnd.Unknown;
            return Undecided;
        }
        group.Released = FinishAsync(hasWon is true ? writes : NoWrites, revision);

        // Another node may have aborted the execution and freed a key early, so even its reads do not count (rule R91).
        if (hasWon is not true) return null;
        _end = writes.Count > 0 ? ExecutionEnd.Committed : ExecutionEnd.Unchanged;
        return TransactionRules.Done;
    }

    /// <summary>
    /// Aborts the execution and releases its keys, in parallel. That is safe because this node will never commit it
    /// (rule R93).
    /// </summary>
    private async Task AbortAsync()
    {
        _ = ReleaseAllAsync(NoWrites);
        var aborting = slots.DecideAsync(slot.Execution, SlotState.Empty, clock.Deadline);
        slots.GiveBack(slot, (await slots.GiveBackOnErrorAsync(slot, aborting)).Revision);
    }

    /// <summary>
    /// Releases the keys, and then frees the slot of the commit record. Reusing it sooner could lose committed writes
    /// (rule R94).
    /// </summary>
    private async Task FinishAsync(Dictionary<Key, LockedWrite> writes, long revision)
    {
        var released = await slots.GiveBackOnErrorAsync(slot, ReleaseAllAsync(writes));
        slots.GiveBack(slot, released.All(isReleased => isReleased) ? revision : 0);
    }

    private Task<bool[]> ReleaseAllAsync(Dictionary<Key, LockedWrite> writes) =>
        Task.WhenAll(group.Keys.Select((key, i) => ReleaseAsync(key, _locks[i], writes.GetValueOrDefault(key))));

    /// <summary>
    /// Releases one key, which also cancels a waiting lock request. If the release overtook that request, it is sent
    /// once more.
    /// </summary>
    private async Task<bool> ReleaseAsync(Key key, Task<Outcome> locking, LockedWrite? write)
    {
        var isUnderWay = !locking.IsCompleted;
        var release = new LockStep.Release(slot.Execution, write)
        {
            CanWait = group.IsIsolated,
        };
        var released = await ownerClient.StepAsync(key, release, clock.Deadline);
        if (isUnderWay && await locking is Outcome.Committed)
            released = await ownerClient.StepAsync(key, release, clock.Deadline);
        return released.Result is Outcome.Committed;
    }

    /// <summary>Why an execution did not get all its locks.</summary>
    /// <param name="Result">The transaction's result; null if it should be retried.</param>
    /// <param name="Key">The key that could not be locked, if that is the cause.</param>
    private sealed record Setback(Outcome? Result, ExecutionEnd End, Key? Key = null);
}
