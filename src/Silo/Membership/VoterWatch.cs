using Orleans;
using OrleansKv.Consensus;
using OrleansKv.Replication.Clocks;

namespace OrleansKv.Silo.Membership;

/// <summary>Makes the membership of the silos follow the voters: the silo of a removed node is marked dead.</summary>
internal sealed class VoterWatch(NodeId self, IMembershipTable table, Func<Quorum> quorum)
{
    private const int Pause = 500; // milliseconds

    /// <summary>
    /// The polling interval, in milliseconds, while the voters are changing. It is short, because Orleans clients keep
    /// using a removed node's gateway until its silo notices.
    /// </summary>
    private const int ChangePause = 50;

    /// <returns>A task that completes when this node has been removed.</returns>
    public async Task UntilRemovedAsync(TimeProvider time, CancellationToken cancellation)
    {
        // Mark only nodes that were seen to leave: another name may be that of a new node, which this one has yet to
        // learn.
        var seen = quorum().Members;
        while (quorum() is { Members: var now, IsJoint: var isChanging } && now.Contains(self))
        {
            seen |= now;
            if (seen != now && await TryMarkAsync(seen - now, cancellation)) seen = now;
            await Task.Delay(SharedTick.Align(isChanging ? ChangePause : Pause, time), time, cancellation);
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
