using OrleansKv.Consensus;
using OrleansKv.Consensus.Slots;
using OrleansKv.Replication.Clocks;
using OrleansKv.Replication.Peers;
using OrleansKv.Replication.Quorums;
using OrleansKv.Replication.Reads;

namespace OrleansKv.Replication.Proposing;

/// <summary>
/// Resolves the transaction lock that an operation meets, by reading the holder's slot: the system key that has its
/// commit record (rules R95 and R97).
/// </summary>
/// <param name="proposeOnce">Carries out a command on a slot, with a proposer of its own.</param>
internal sealed class LockResolver(
    ReplicaSet replicas, OperationClock clock, OperationIdAllocator ids, QuorumReader quorumReader,
    OpenExecutions executions, Func<Key, KeyCommand?, Deadline, Task<Proposed>> proposeOnce)
{
    /// <summary>
    /// Milliseconds between quorum reads of a commit record on which the replicas disagree. Usually its accept is still
    /// in flight.
    /// </summary>
    private static readonly int[] Pauses = [2, 8];

    /// <summary>
    /// Asks the node that runs a transaction to abort it. That node holds the term of the commit record, and releases
    /// all the transaction's keys. If the request is lost, the waiter aborts the transaction after a timeout.
    /// </summary>
    public void Wound(SlotExecution execution)
    {
        if (execution.Node == replicas.Self) executions.Wound(execution);
        else LinkOf(execution)?.Send(new PeerRequest.Wound(execution), _ => { });
    }

    /// <summary>Counts an operation that has waited for a lock.</summary>
    public void CountWait() => executions.CountWait();

    /// <summary>
    /// Releases a lock if its transaction has committed or aborted. An undecided transaction of a node that seems to be
    /// down is aborted first.
    /// </summary>
    /// <param name="mustEnd">Whether to abort an open execution even if its node is not suspected.</param>
    /// <returns>Whether the lock is gone.</returns>
    public async Task<bool> EndLockAsync(
        IProposer proposer, Key key, SlotExecution execution, bool mustEnd)
    {
        var slot = await ShareReadAsync(execution, clock.Deadline);
        if (slot?.IsOpen(execution) is true && (mustEnd || LinkOf(execution) is not { IsReachable: true }))
            slot = await ProposeAsync(
                execution, Decision(execution, SlotState.Empty), clock.Deadline);

        // An open execution may still commit. Releasing its key now would lose that write (rule R93).
        if (slot is null || slot.IsOpen(execution)) return false;
        var released = await proposer.ProposeAsync(key, slot.ReleaseOf(execution, key), clock.Deadline);
        return released.Result is Outcome.Committed;
    }

    /// <summary>Aborts an execution, unless it has already committed or aborted. Its locks stay.</summary>
    /// <returns>False if no majority answered in time.</returns>
    public async Task<bool> DecideAsync(SlotExecution execution, Deadline deadline)
    {
        var slot = await ShareReadAsync(execution, deadline);
        if (slot?.IsOpen(execution) is true)
            slot = await ProposeAsync(execution, Decision(execution, SlotState.Empty), deadline);
        return slot?.IsOpen(execution) is false;
    }

    /// <summary>What a get shows of a chosen entry, which may be locked (rule R97). Expiry is not checked.</summary>
    /// <param name="again">Reads the chosen entry once more.</param>
    /// <returns>Null if the reads could not establish the entry.</returns>
    public async Task<ProvenEntry?> VisibleAsync(
        Key key, Entry locked, Deadline deadline, Func<Task<ProvenEntry?>> again)
    {
        var execution = locked.Lock!.Execution;
        if (await ShareReadAsync(execution, deadline) is not { } slot) return null;

        // The transaction has not committed yet, so the get is ordered before it.
        if (slot.IsOpen(execution)) return new(locked);
        var after = slot.Resolve(key, locked);
        if (after.Revision != locked.Revision) return new(after);

        // The slot may have been reused since its write was released, so the locked entry could be stale (rule R97).
        return await again();
    }

    /// <summary>The compare-and-set that commits an execution, or with an empty record aborts it (rule R91).</summary>
    public Change Decision(SlotExecution execution, Value record) =>
        Change.Set(ids.Next(), record, Condition.At(execution.Revision));

    /// <summary>
    /// Reads the slot that holds an execution's commit record. All operations that meet the execution's locks share the
    /// next read, because a transaction may have a thousand keys, and a record of several megabytes. They do not join a
    /// read that has already started, whose result could be stale (rule R97).
    /// </summary>
    private async Task<SlotState?> ShareReadAsync(SlotExecution execution,
        Deadline deadline)
    {
        var readers = executions.Readers;
        var reader = new SlotReader();
        using var limit = clock.At(deadline, () => reader.TrySetResult(null));
        if (readers.Add(execution, reader))
            _ = readers.RunAsync(execution, async round =>
            {
                var slot = await ReadAsync(execution, clock.Deadline).OffScheduler();
                round.ForEach(one => one.TrySetResult(slot));
            });
        return await reader.Task;
    }

    /// <summary>
    /// Reads the key of a commit record from a majority. Proposing is the last resort, because it disturbs the commit.
    /// </summary>
    /// <returns>Null if no majority answered in time.</returns>
    private async Task<SlotState?> ReadAsync(SlotExecution execution, Deadline deadline)
    {
        for (var turn = 0; ; turn++)
        {
            if (await quorumReader.ReadAsync(execution.SlotKey, deadline) is { } read)
                return SlotState.Of(read.Entry);
            if (turn == Pauses.Length) return await ProposeAsync(execution, null, deadline);
            await Task.Delay(TimeSpan.FromMilliseconds(Pauses[turn]), clock.Time);
        }
    }

    private async Task<SlotState?> ProposeAsync(SlotExecution execution, Change? change, Deadline deadline) =>
        (await proposeOnce(execution.SlotKey, change, deadline)).Entry is { } chosen ? SlotState.Of(chosen) : null;

    private IReplicaLink? LinkOf(SlotExecution execution) =>
        replicas.Links.FirstOrDefault(link => link.Node == execution.Node);
}
