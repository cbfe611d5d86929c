using OrleansKv.Consensus;
using OrleansKv.Replication.Operations.Context;
using OrleansKv.Replication.Peers;

namespace OrleansKv.Replication.Background;

/// <summary>
/// Decides when this node acts on a key that is due. The nodes take turns in the order of the key's hash, so that they
/// do not compete, and the first is the owner, which needs no prepare. A turn never depends on how busy an earlier node
/// seems: that node may not have the key at all.
/// </summary>
/// <param name="yielding">The nodes that own no keys at present.</param>
internal sealed class ExpiryTurns(ClusterContext cluster, Func<NodeSet> yielding)
{
    /// <summary>Milliseconds that a node leaves to each node before it.</summary>
    private const int TakeoverDelay = 1500;

    /// <summary>
    /// The most milliseconds that a key's hash adds. A node that helps with a backlog then takes the keys in another
    /// order than their owner, and rarely meets it at one.
    /// </summary>
    private const int TakeoverJitter = 500;

    /// <summary>Milliseconds after its expiry from which a key shows that this node does not keep up.</summary>
    private const int MaxLateness = 1000;

    /// <summary>When this node was last late with a key for which it comes first, on the monotonic clock.</summary>
    private long _lateAt = long.MinValue / 2;

    /// <param name="dueAt">When the key is due, by the time of the store.</param>
    /// <param name="now">The time of the store.</param>
    /// <returns>The time from which this node acts.</returns>
    public long TurnOf(Key key, long dueAt, long now)
    {
        var before = NodesBefore(key);
        if (before == 0) return dueAt;

        // A node that is late with its own keys takes over none. Under overload, all nodes would otherwise compete for
        // the same keys, and the prepares would keep the cluster overloaded.
        var lateAt = now - (cluster.Clock.Now - Volatile.Read(ref _lateAt));
        var jitter = (long)(Rendezvous.Weight(key, cluster.Self) % TakeoverJitter);
        return Math.Max(dueAt, lateAt) + (before * TakeoverDelay) + jitter;
    }

    /// <summary>
    /// Called when this node begins or ends a delete, so many milliseconds after the expiry. Any thread.
    /// </summary>
    public void NoteLateness(Key key, long lateness)
    {
        if (lateness > MaxLateness && NodesBefore(key) == 0) Volatile.Write(ref _lateAt, cluster.Clock.Now);
    }

    private int NodesBefore(Key key)
    {
        var links = cluster.Replicas.Links;
        var last = yielding();
        var own = PriorityOf(links[0], key, last);
        return links.Count(link => link.IsReachable && PriorityOf(link, key, last).CompareTo(own) > 0);
    }

    /// <summary>A replica that is full, new, slow or stalled comes last, because it lacks recent values.</summary>
    private static (bool IsCurrent, ulong Weight) PriorityOf(IReplicaLink link, Key key, NodeSet last) =>
        (link.HasRoom && !last.Contains(link.Node), Rendezvous.Weight(key, link.Node));
}
