using OrleansKv.Consensus;
using OrleansKv.Consensus.Slots;
using OrleansKv.Replication.Clocks;
using OrleansKv.Replication.Proposing;
using OrleansKv.Replication.Quorums;
using OrleansKv.Replication.Routing;

namespace OrleansKv.Replication.Transactions;

/// <summary>
/// Lends this node's slots to its transactions. A slot is a system key that holds a commit record: one compare-and-set
/// on it commits or aborts an execution (rules R91, R92 and R94).
/// </summary>
internal sealed class SlotPool(
    ReplicaSet replicas, OperationClock clock, OperationIdAllocator ids, LockResolver locks, OwnerClient ownerClient,
    IProposer proposers)
{
    /// <summary>Milliseconds before a proposal for a slot is retried.</summary>
    private const int Pause = 10;

    private static readonly int[] AnySlot = [0];

    private readonly Turns<int> _turns = new(SlotExecution.Slots, clock.Time);

    /// <summary>
    /// The free slots, used as a stack so that the same few stay in use and need no prepare. Revision 0 means that a
    /// slot's content is unknown.
    /// </summary>
    private readonly List<SlotExecution> _free =
    [
        .. Enumerable.Range(0, SlotExecution.Slots).Reverse().Select(slot => new SlotExecution(replicas.Self, slot, 0)),
    ];

    /// <summary>The number of transaction executions that hold a slot or wait for one.</summary>
    public int Users => _turns.Count;

    /// <summary>Waits for a free slot, and first cleans it up if its content is unknown.</summary>
    /// <param name="lastStart">An earlier deadline that applies only to the wait for a free slot.</param>
    /// <returns>Null if no slot could be opened in time; otherwise it must be given back.</returns>
    public async ValueTask<SlotLease?> TakeAsync(Deadline deadline, Deadline? lastStart = null)
    {
        if (await EnterAsync(lastStart ?? deadline) is not { } turn) return null;
        SlotExecution slot;
        lock (_free)
        {
            slot = _free[^1];
            _free.RemoveAt(_free.Count - 1);
        }
        var revision = slot.Revision;
        if (revision == 0) revision = await GiveBackOnErrorAsync(new(slot, turn), AdoptAsync(slot, deadline));
        var lease = new SlotLease(slot with { Revision = revision }, turn);
        if (revision != 0) return lease;
        GiveBack(lease, 0);
        return null;
    }

    /// <summary>Returns a slot to the pool.</summary>
    /// <param name="revision">The revision of the slot, if all keys of its record are released; otherwise 0.</param>
    public void GiveBack(SlotLease lease, long revision)
    {
        lock (_free) _free.Insert(revision == 0 ? 0 : _free.Count, lease.Execution with { Revision = revision });
        lease.Turn.Dispose();
    }

    /// <summary>
    /// Awaits work on a lent slot. If it throws, as when memory runs out, the slot returns with unknown content.
    /// </summary>
    public async Task<T> GiveBackOnErrorAsync<T>(SlotLease lease, Task<T> work)
    {
        try
        {
            return await work;
        }
        catch
        {
            GiveBack(lease, 0);
            throw;
        }
    }

    /// <summary>Ends an execution of this node: commits it, or with an empty record aborts it.</summary>
    /// <returns>
    /// The revision of the slot afterwards, 0 if it is not known; and whether this decision is the one that was chosen,
    /// null if that is not known.
    /// </returns>
    public async Task<(long Revision, bool? HasWon)> DecideAsync(SlotExecution execution, Value record,
        Deadline deadline)
    {
        var first = await ProposeAsync(execution, record, deadline);
        if (first.Result is Outcome.Committed) return (execution.Revision + 1, true);
        if (first.Result is not Outcome.Unknown) return (0, false);
        // The commit may still be in flight, and only an abort can keep it from being chosen later.
        for (var end = deadline.NotBefore(clock.RoundEnd); !clock.IsPast(end);)
        {
            if ((await ProposeAsync(execution, SlotState.Empty, end)).Entry is { } slot)
                return slot.Revision == execution.Revision + 1 ? (slot.Revision, HasRecord(slot)) : (0, null);
            if (!replicas.ReachesMajority && clock.IsPast(deadline)) break;
            await clock.PauseAsync(Pause, CancellationToken.None);
        }
        return (0, null);
    }

    /// <summary>Removes the commit record from a slot of any node. Skips a slot that this node is using.</summary>
    public async Task EmptyAsync(SlotExecution slot)
    {
        if (slot.Node != replicas.Self)
        {
            await AdoptAsync(slot, clock.Deadline);
            return;
        }
        if (await EnterAsync(clock.Deadline) is not { } turn) return;
        bool isFree;
        lock (_free) isFree = _free.RemoveAll(free => free.Slot == slot.Slot) > 0;
        var lease = new SlotLease(slot, turn);
        if (isFree) GiveBack(lease, await GiveBackOnErrorAsync(lease, AdoptAsync(slot, clock.Deadline)));
        else turn.Dispose();
    }

    /// <summary>Waits until a slot is free.</summary>
    /// <returns>Null if all slots stay in use; otherwise one is free until this is disposed.</returns>
    private async ValueTask<IDisposable?> EnterAsync(Deadline deadline)
    {
        var turn = _turns.Enter(AnySlot, clock.Until(deadline));
        if (await turn.Task) return turn;
        turn.Dispose();
        return null;
    }

    /// <summary>
    /// Makes a slot ready for reuse: releases the locks that its commit record names, and then writes an abort, because
    /// an earlier process's commit may still be in flight. Safe at any time and at any node.
    /// </summary>
    /// <returns>The revision at which the slot is open; 0 if it could not be opened.</returns>
    private async Task<long> AdoptAsync(SlotExecution slot, Deadline deadline)
    {
        var abort = FirstOpening();
        while (await proposers.ProposeAsync(slot.SlotKey, abort, deadline) is { Entry: { } entry } proposed)
        {
            if (proposed.Result is Outcome.Committed opened) return opened.Revision;

            // The record may be the only copy of committed writes, so they are applied before it is replaced (R94).
            var state = SlotState.Of(entry);
            var last = slot with { Revision = entry.Revision - 1 };
            var releases =
                state.Record.Keys.Select(key => ownerClient.StepAsync(key, state.ReleaseOf(last, key), deadline));
            if ((await Task.WhenAll(releases)).Any(released => released.Result is not Outcome.Committed)) return 0;
            abort = entry.IsTombstone
                ? FirstOpening() // still no value, so there is no revision to compare: create the slot again
                : locks.Decision(slot with { Revision = entry.Revision }, SlotState.Empty);
        }
        return 0;

        // A slot that was never used has no value, and is opened in the same step that reads it.
        Change FirstOpening() => Change.Set(ids.Next(), SlotState.Empty, Condition.Absent);
    }

    private Task<Proposed> ProposeAsync(SlotExecution execution, Value record, Deadline deadline) =>
        proposers.ProposeAsync(execution.SlotKey, locks.Decision(execution, record), deadline);

    private static bool HasRecord(Entry slot) => slot.Value is { Bytes.Length: > 0 };
}

/// <summary>An execution's exclusive use of the key that will hold its commit record.</summary>
internal sealed record SlotLease(SlotExecution Execution, IDisposable Turn);
