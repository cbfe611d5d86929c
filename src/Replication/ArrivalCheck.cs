using OrleansKv.Consensus;
using OrleansKv.Replication.Clocks;
using OrleansKv.Replication.Quorums;

namespace OrleansKv.Replication;

/// <summary>
/// Checks whether the peers can reach a node that has just started. A node with a new address reaches its peers long
/// before their DNS finds it. If another node stopped meanwhile, the remaining one would have no majority.
/// </summary>
internal sealed class ArrivalCheck(ReplicaSet replicas, OperationClock clock)
{
    /// <summary>
    /// The longest wait after the start, in milliseconds: twice the usual DNS TTL in Kubernetes. A link that stays
    /// broken in one direction must not keep a working node out of service.
    /// </summary>
    private const int LongestWait = 60_000;

    /// <summary>Whether each node, by its number, has sent a frame on a stream that it has opened.</summary>
    private readonly bool[] _hasConnected = new bool[NodeId.Last + 1];
    private volatile bool _isOver;

    /// <summary>
    /// Returns the voters that this node reaches, but that have not reached it yet. Voters that are down do not count,
    /// so a cluster can start. Call it only while the node serves: after one empty result, all later ones are empty.
    /// </summary>
    public NodeSet FindAwaited()
    {
        if (_isOver || clock.Now >= LongestWait) return default;
        var awaited = replicas.Where(
            link => link.Node != replicas.Self && link.IsVoting && !Volatile.Read(ref _hasConnected[link.Node.Number]));
        if (awaited.IsEmpty) _isOver = true;
        return awaited;
    }

    internal void NoteFrameFrom(NodeId peer) => Volatile.Write(ref _hasConnected[peer.Number], true);
}
