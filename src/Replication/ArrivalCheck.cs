using OrleansKv.Consensus;
using OrleansKv.Replication.Operations.Context;

namespace OrleansKv.Replication;

/// <summary>
/// Tells whether the peers reach a node that has just started. One that has moved to another address reaches them long
/// before their DNS leads to it. If another node stopped meanwhile, the remaining one would have no majority.
/// </summary>
public sealed class ArrivalCheck(ClusterContext cluster)
{
    /// <summary>
    /// Milliseconds after the start at which the wait ends in any case: twice the usual life of a DNS answer in
    /// Kubernetes. A link that stays broken in one direction must not keep a node that serves out of service.
    /// </summary>
    private const int LongestWait = 60_000;

    /// <summary>Whether each node, by its number, has sent a frame on a stream that it has opened.</summary>
    private readonly bool[] _hasConnected = new bool[NodeId.Last + 1];
    private volatile bool _isOver;

    /// <summary>
    /// Returns the voters that this node reaches, but that have not reached it yet. Voters that are down do not count,
    /// so a cluster can start. Call it only while the node serves: once the set was empty, it stays so.
    /// </summary>
    public NodeSet FindAwaited()
    {
        if (_isOver || cluster.Clock.Now >= LongestWait) return default;
        var awaited = cluster.Replicas.Where(
            link => link.Node != cluster.Self && link.IsVoting && !Volatile.Read(ref _hasConnected[link.Node.Number]));
        if (awaited.IsEmpty) _isOver = true;
        return awaited;
    }

    internal void NoteFrameFrom(NodeId peer) => Volatile.Write(ref _hasConnected[peer.Number], true);
}
