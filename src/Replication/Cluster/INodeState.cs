namespace OrleansKv.Replication.Cluster;

/// <summary>How this node stands in its cluster at present.</summary>
public interface INodeState
{
    /// <summary>False while this disk must not propose: its boot numbers may have been used before (R36).</summary>
    bool HasVote { get; }

    /// <summary>Whether the cluster has no voter of this node's name: it was removed, or has not been added.</summary>
    bool IsOutside { get; }

    /// <summary>
    /// Whether the configuration changed a moment ago. That ends all streams, so a majority that is missing now is
    /// worth waiting for.
    /// </summary>
    bool IsSwitching { get; }

    /// <summary>Whether it neither votes nor serves until other nodes are upgraded (rule R146).</summary>
    bool AwaitsUpgrade => false;
}
