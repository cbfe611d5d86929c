using OrleansKv.Consensus;

namespace OrleansKv.Replication.Peers;

/// <summary>The status of a node, in every pong.</summary>
/// <param name="HasVote">The node is a voter, so its answers count for a majority.</param>
/// <param name="UnixTime">The clock of the node when it replies, in Unix milliseconds.</param>
/// <param name="Epoch">
/// The clear epoch of the node, so that a peer that missed a clear learns of it (rule R33).
/// </param>
/// <param name="IsFull">The node refuses values because its disk is nearly full.</param>
/// <param name="IsYielding">The node is stopping or its disk hangs: others are to own its keys.</param>
public sealed record PeerStatus(
    bool HasVote, long LastChange, long Keys, long DiskBytes, long UnixTime, long Epoch, bool IsFull,
    bool IsYielding = false)
{
    /// <summary>Its disk is new, and has not caught up yet. Only sent while it is not yielding anyway.</summary>
    public bool IsFilling { get; init; }

    /// <summary>The silos that are active in the view of its own silo; empty if that is down (rule R110).</summary>
    public NodeSet ActiveSilos { get; init; }

    /// <summary>The version of the history policies in its replica, chosen or not; 0: none (rule R132).</summary>
    public long StoredPolicies { get; init; }

    /// <summary>The version that its changes use at least; 0: none.</summary>
    public long UsedPolicies { get; init; }

    /// <summary>Null except in the answer to a ping, and from a node of release 0.7 or older.</summary>
    internal SpeedReport? Speed { get; init; }
}
