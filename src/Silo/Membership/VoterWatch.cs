using Orleans;
using OrleansKv.Consensus;
using OrleansKv.Replication.Clocks;

namespace OrleansKv.Silo.Membership;

/// <summary>Makes the membership of the silos follow the voters: the silo of a removed node is marked dead.</summary>
/// <param name="members">The nodes that vote, or will after the change in progress.</param>
internal sealed class VoterWatch(NodeId self, IMembershipTable table, Func<NodeSet> members)
{
    private const int Pause = 500; // milliseconds

    /// <returns>When this node has been removed.</returns>
    public async Task UntilRemovedAsync(TimeProvider time, CancellationToken cancellation)
    {
        // Only nodes that were seen to leave: another name may be that of a new node, which this one has yet to learn.
        var seen = members();
        while (members() is var now && now.Contains(self))
        {
            seen |= now;
            if (seen != now && await TryMarkAsync(seen - now, cancellation)) seen = now;
            await Task.Delay(SharedTick.Align(Pause, time), time, cancellation);
        }
    }

    private async Task<bool> TryMarkAsync(NodeSet removed, CancellationToken cancellation)
    {
        try
        {
            await DeadSilos.MarkRemovedAsync(table, removed, cancellation);
            return true;
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            return false; // the table is unavailable, which the silo reports
        }
    }
}
