using OrleansKv.Consensus;

namespace OrleansKv.Replication.Peers;

/// <summary>A node's status, which it sends in every pong.</summary>
/// <param name="HasVote">The node is a voter, so its answers count for a majority.</param>
/// <param name="UnixTime">The clock of the node when it replies, in Unix milliseconds.</param>
/// <param name="Epoch">The clear epoch of the node, so that a peer that missed a clear learns of it (rule R33).</param>
/// <param name="IsFull">The node refuses values because its disk is nearly full.</param>
/// <param name="IsYielding">
/// Whether other nodes should take over this node's keys, because it is stopping or its disk hangs.
/// </param>
internal sealed record PeerStatus(
    bool HasVote, long LastChange, long Keys, long DiskBytes, long UnixTime, long Epoch, bool IsFull,
    bool IsYielding = false)
{
    /// <summary>
    /// Whether the node's disk is new and has not caught up yet. Not transmitted while <see cref="IsYielding"/> is set.
    /// </summary>
    public bool IsFilling { get; init; }

    /// <summary>The silos that the node's own silo considers active; empty if that silo is down (rule R110).</summary>
    public NodeSet ActiveSilos { get; init; }

    /// <summary>The history policy version in the node's replica, chosen or not; 0 for none (rule R132).</summary>
    public long StoredPolicies { get; init; }

    /// <summary>The lowest version of the history policies that the node's writes use; 0 for none.</summary>
    public long UsedPolicies { get; init; }

    /// <summary>How far the node's replica is reconciled, so that a returning peer follows (rule R192).</summary>
    public Ballot Reconciled { get; init; }

    /// <summary>The node's speed measurements. Only pongs have them.</summary>
    internal SpeedReport? Speed { get; init; }
}
