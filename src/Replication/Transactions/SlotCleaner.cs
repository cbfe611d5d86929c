using OrleansKv.Consensus;
using OrleansKv.Replication.Clocks;
using OrleansKv.Replication.Cluster;
using OrleansKv.Replication.Replicas;
using OrleansKv.Storage;

namespace OrleansKv.Replication.Transactions;

/// <summary>
/// Empties idle transaction slots, the system keys that record commits, because a slot's last record may hold values
/// that have since been deleted. A node empties its own slots first. Any voter empties those of a node that is down or
/// was removed.
/// </summary>
internal sealed class SlotCleaner(Replica replica, SlotPool slots, NodeId self, INodeState role, OperationClock clock)
{
    /// <summary>Milliseconds between two checks of the keys that hold commit records.</summary>
    private const int Pause = 5000;

    /// <summary>
    /// For how many checks another node's commit record must stay unchanged before this node removes it.
    /// </summary>
    private const int ForeignLooks = 6;

    /// <summary>For each commit record, the number of checks that have seen it at its current revision.</summary>
    private Dictionary<SlotExecution, int> _seen = [];

    public async Task RunAsync(CancellationToken cancellation)
    {
        while (true)
        {
            await clock.PauseAsync(Pause, cancellation);
            if (cancellation.IsCancellationRequested) return;
            if (!role.HasVote || replica.TryRead(Records) is not { } records) continue;
            _seen = records.ToDictionary(slot => slot, slot => _seen.GetValueOrDefault(slot) + 1);
            foreach (var (slot, looks) in _seen)
                if (looks > (slot.Node == self ? 1 : ForeignLooks) && !cancellation.IsCancellationRequested)
                    await slots.EmptyAsync(slot).WaitAsync(cancellation);
        }
    }

    private static List<SlotExecution> Records(IAcceptorStore store)
    {
        var found = new List<SlotExecution>();
        foreach (var key in store.Scan(SlotExecution.SlotPrefix, null, NodeId.Last * SlotExecution.Slots))
            if (SlotExecution.OfSlot(key) is { } slot && store.Read(key)?.Entry is { Value.Bytes.Length: > 0 } entry)
                found.Add(slot with { Revision = entry.Revision });
        return found;
    }
}
