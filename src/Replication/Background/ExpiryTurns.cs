using OrleansKv.Consensus;
using OrleansKv.Replication.Operations;
using OrleansKv.Replication.Peers;

namespace OrleansKv.Replication.Background;

/// <summary>
/// Decides when this node acts on a key that is due. The nodes take turns in the order of the key's hash, so that they
/// do not compete, and the first is the owner, which needs no prepare. A turn never depends on how busy an earlier node
/// seems: that node may not have the key at all.
/// </summary>
/// <param name="yielding">See <see cref="KeyOwners.Yielding"/>.</param>
internal sealed class ExpiryTurns(ClusterContext cluster, Func<NodeSet> yielding)
{
    /// <summary>Milliseconds that a node leaves to each node before it.</summary>
    private const int TakeoverDelay = 1500;

    /// <summary>
    /// The most milliseconds that a key's hash adds. A node that helps with a backlog then takes the keys in another
    /// order than their owner, and rarely meets it at one.
    /// </summary>
    private const int TakeoverJitter = 500;

    /// <param name="dueAt">When the key is due, by the time of the store.</param>
    /// <returns>The time from which this node acts.</returns>
    public long TurnOf(Key key, long dueAt)
    {
        var links = cluster.Replicas.Links;
        var last = yielding();
        var own = PriorityOf(links[0], key, last);
        var before = links.Count(link => link.IsReachable && PriorityOf(link, key, last).CompareTo(own) > 0);
        if (before == 0) return dueAt;
        return dueAt + (before * TakeoverDelay) + (long)(own.Weight % TakeoverJitter);
    }

    /// <summary>A replica that is full, new or stalled comes last, because it lacks recent values.</summary>
    private static (bool IsCurrent, ulong Weight) PriorityOf(IReplicaLink link, Key key, NodeSet last) =>
        (link.HasRoom && !last.Contains(link.Node), Rendezvous.Weight(key, link.Node));
}
