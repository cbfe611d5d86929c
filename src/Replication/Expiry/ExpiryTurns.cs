using OrleansKv.Consensus;
using OrleansKv.Replication.Clocks;
using OrleansKv.Replication.Peers;
using OrleansKv.Replication.Quorums;

namespace OrleansKv.Replication.Expiry;

/// <summary>
/// Decides when this node acts on a key that is due. The nodes take turns in the order of the key's hash, so that they
/// do not compete, and the first is the owner, which needs no prepare. A turn never depends on how busy an earlier node
/// seems: that node may not have the key at all.
/// </summary>
/// <param name="yielding">The nodes that own no keys at present.</param>
internal sealed class ExpiryTurns(ReplicaSet replicas, OperationClock clock, Func<NodeSet> yielding)
{
    /// <summary>The most milliseconds that a node waits for its turn.</summary>
    public const int LongestWait = ((Limits.Voters - 1) * TakeoverDelay) + TakeoverJitter;

    /// <summary>Milliseconds that a node waits for each node ahead of it in a key's order.</summary>
    private const int TakeoverDelay = 1500;

    /// <summary>
    /// The largest extra delay in milliseconds, which is derived from the key's hash. A node that helps with a backlog
    /// then takes the keys in a different order than their owner, and rarely collides with it.
    /// </summary>
    private const int TakeoverJitter = 500;

    /// <summary>Milliseconds that a delete may lag behind its expiry before this node counts as overloaded.</summary>
    private const int MaxLateness = 1000;

    /// <summary>When this node last fell behind on a key for which it has the first turn (monotonic clock).</summary>
    private long _lateAt = long.MinValue / 2;

    /// <summary>When this node may act on a due key, after the nodes ahead of it have had their turns.</summary>
    /// <param name="dueAt">When the key is due, by the store's time.</param>
    /// <param name="now">The store's time.</param>
    public long TurnOf(Key key, long dueAt, long now)
    {
        var before = NodesBefore(key);
        if (before == 0) return dueAt;

        // A node that is late with its own keys takes over none. Under overload, all nodes would otherwise compete for
        // the same keys, and the prepares would keep the cluster overloaded.
        var lateAt = now - (clock.Now - Volatile.Read(ref _lateAt));
        var jitter = (long)(Rendezvous.Weight(key, replicas.Self) % TakeoverJitter);
        return Math.Max(dueAt, lateAt) + (before * TakeoverDelay) + jitter;
    }

    /// <summary>
    /// Marks this node as overloaded if it is late with a key for which it has the first turn. Called when a delete
    /// begins or ends, with the milliseconds since the key's expiry. Thread-safe.
    /// </summary>
    public void NoteLateness(Key key, long lateness)
    {
        if (lateness > MaxLateness && NodesBefore(key) == 0) Volatile.Write(ref _lateAt, clock.Now);
    }

    private int NodesBefore(Key key)
    {
        var links = replicas.Links;
        var last = yielding();
        var own = PriorityOf(links[0], key, last);
        return links.Count(link => link.IsReachable && PriorityOf(link, key, last).CompareTo(own) > 0);
    }

    /// <summary>
    /// A node's priority for expiring a key; the highest acts first. A replica that is full, new, slow or stalled comes
    /// last, because it lacks recent values.
    /// </summary>
    private static (bool IsCurrent, ulong Weight) PriorityOf(IReplicaLink link, Key key, NodeSet last) =>
        (link.HasRoom && !last.Contains(link.Node), Rendezvous.Weight(key, link.Node));
}
