using OrleansKv.Consensus;
using OrleansKv.Replication.Operations.Context;

namespace OrleansKv.Replication.Background;

/// <summary>
/// Finds the voters that this node neither reaches nor hears from. A voter behind a link that works in one direction
/// is not absent: it keeps writing, and ending its terms again and again would only slow it down.
/// </summary>
internal sealed class AbsentVoters(ClusterContext cluster)
{
    /// <summary>Whether each node, by its number, has sent a frame since the last call of <see cref="Find"/>.</summary>
    private readonly bool[] _isHeard = new bool[NodeId.Last + 1];

    /// <summary>When the silence of each node began, on <see cref="OperationClock.Now"/>.</summary>
    private readonly long[] _silentSince = new long[NodeId.Last + 1];

    /// <summary>Notes a sign of life. Called for every frame, on any thread.</summary>
    public void NoteFrameFrom(NodeId peer) => Volatile.Write(ref _isHeard[peer.Number], true);

    /// <summary>Returns the voters that have been silent for the suspicion time. Called once per ping.</summary>
    public NodeSet Find()
    {
        var now = cluster.Clock.Now;
        var quorum = cluster.Replicas.Quorum;
        var reached = cluster.Replicas.Where(link => link.IsVoting);
        foreach (var node in quorum.Members.ToArray())
        {
            // Without a majority, this node may be the one that is cut off, so the silence of others means nothing.
            if (Interlocked.Exchange(ref _isHeard[node.Number], false) || !quorum.IsMet(reached))
                _silentSince[node.Number] = now;
        }
        return (quorum.Members - reached).Where(node => now - _silentSince[node.Number] >= cluster.Timing.Suspicion);
    }
}
