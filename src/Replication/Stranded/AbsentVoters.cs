using OrleansKv.Consensus;
using OrleansKv.Replication.Clocks;
using OrleansKv.Replication.Quorums;

namespace OrleansKv.Replication.Stranded;

/// <summary>Finds the voters that this node has not reached for the suspicion time (rule R190).</summary>
internal sealed class AbsentVoters(ReplicaSet replicas, OperationClock clock)
{
    /// <summary>Whether each node, by its number, has sent a frame since the last call of <see cref="Find"/>.</summary>
    private readonly bool[] _isHeard = new bool[NodeId.Last + 1];

    /// <summary>When each node was last heard, on <see cref="OperationClock.Now"/>.</summary>
    private readonly long[] _heardAt = new long[NodeId.Last + 1];

    /// <summary>When each node was last reached, on <see cref="OperationClock.Now"/>.</summary>
    private readonly long[] _reachedAt = new long[NodeId.Last + 1];

    /// <summary>The voters that were out of reach at the last call of <see cref="Find"/>.</summary>
    private NodeSet _unreached;

    /// <summary>Notes a sign of life. Called for every frame, on any thread.</summary>
    public void NoteFrameFrom(NodeId peer) => Volatile.Write(ref _isHeard[peer.Number], true);

    /// <summary>
    /// Returns the voters whose terms must end now. Called once per ping. A voter that is still heard, over a link that
    /// works in one direction, is returned only once: it keeps writing, and each seal would slow every node down.
    /// </summary>
    public NodeSet Find()
    {
        var now = clock.Now;
        var quorum = replicas.Quorum;
        var reached = replicas.Where(link => link.IsVoting);
        foreach (var node in quorum.Members.ToArray())
        {
            // Without a majority, this node may be the one that is cut off, so the absence of others means nothing.
            if (reached.Contains(node) || !quorum.IsMet(reached)) _reachedAt[node.Number] = now;
            if (Interlocked.Exchange(ref _isHeard[node.Number], false)) _heardAt[node.Number] = now;
        }
        var known = _unreached;
        _unreached = (quorum.Members - reached).Where(node => IsLongAgo(_reachedAt[node.Number]));
        var silent = _unreached.Where(node => IsLongAgo(_heardAt[node.Number]));

        // A newly absent voter may hold the only copy of another node's write, so every term ends. That happens once
        // per absence: the survivors replace their terms after each seal, and would otherwise keep ending the new ones.
        return (_unreached - known).IsEmpty ? silent : quorum.Members;

        bool IsLongAgo(long time) => now - time >= clock.Timing.Suspicion;
    }
}
