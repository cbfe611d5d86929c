using OrleansKv.Consensus;

namespace OrleansKv.Replication.Cluster;

/// <summary>The cluster's voters as one node knows them, and that node's own role.</summary>
/// <param name="Current">During a change, the voters from before it. Empty until a cluster is known.</param>
/// <param name="Next">The voters after the change that is in progress; empty if none is.</param>
/// <param name="Filling">The nodes whose disks are new and have not caught up, as far as this node knows.</param>
/// <param name="Progress">
/// The progress of filling the new disks, and then of the handover, from 0 to 1; null if unknown.
/// </param>
/// <param name="Problem">What the change waits for, if it is not the filling or the handover.</param>
internal sealed record VoterStatus(
    Standing Standing, long ConfigurationEpoch, NodeSet Current, NodeSet Next, NodeSet Filling, double? Progress,
    string? Problem)
{
    /// <summary>
    /// Whether this node has seen a majority of the voters store this configuration. Until then, a voter that restarts
    /// may need a removed node to learn that the change has ended (rule R174).
    /// </summary>
    public bool IsConfirmed { get; init; }
}

/// <summary>A node's role in its cluster.</summary>
internal enum Standing
{
    /// <summary>The node knows of no cluster yet.</summary>
    Forming,
    Voter,

    /// <summary>A voter whose disk is new, and has not caught up yet.</summary>
    Filling,

    /// <summary>The node's disk is empty, and the cluster has no voter with this name.</summary>
    NotAdded,

    /// <summary>The node was removed from the voters. Its folder must be emptied before it is added again.</summary>
    Removed,

    /// <summary>
    /// The cluster has a voter of this node's name, but the disk is not the registered one, or has lost data.
    /// </summary>
    NoVote,
}
