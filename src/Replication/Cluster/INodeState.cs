namespace OrleansKv.Replication.Cluster;

/// <summary>This node's current role in its cluster.</summary>
internal interface INodeState
{
    /// <summary>
    /// Whether this node's disk may vote and propose. A disk without a vote could repeat ballots that were used before
    /// (rule R36).
    /// </summary>
    bool HasVote { get; }

    /// <summary>
    /// Whether this node knows that its disk has no vote. Unlike a voter that is still starting, such a node must not
    /// use its own rows, which may be missing or come from a diverged copy (rule R172).
    /// </summary>
    bool IsNonVoter => false;

    /// <summary>Whether the cluster has no voter of this node's name: it was removed, or has not been added.</summary>
    bool IsOutside { get; }

    /// <summary>
    /// Whether the configuration changed a moment ago. That ends all streams, so a majority that is missing now is
    /// worth waiting for.
    /// </summary>
    bool IsSwitching { get; }

    /// <summary>Whether this node neither votes nor serves until other nodes are upgraded (rule R146).</summary>
    bool AwaitsUpgrade => false;
}
