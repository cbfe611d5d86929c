using OrleansKv.Consensus;

namespace OrleansKv.Replication.Peers;

/// <summary>A node's measurements of its own speed and its peers' (rule R157). It is sent in pongs.</summary>
internal sealed record SpeedReport
{
    /// <summary>The peers that answer this node much later than a majority does.</summary>
    public NodeSet LatePeers { get; init; }

    /// <summary>
    /// The nodes that still count as slow, but have been healthy lately. The reporting node lists itself if that is
    /// true of its own disk.
    /// </summary>
    public NodeSet Recovering { get; init; }

    /// <summary>How long this node's disk takes to read a row.</summary>
    public DiskSpeed Reads { get; init; }

    /// <summary>How long this node's disk takes for a commit.</summary>
    public DiskSpeed Commits { get; init; }

    /// <summary>Whether this node reaches too few voters to complete an operation.</summary>
    public bool LacksMajority { get; init; }

    /// <summary>Whether this node is saturated by a flood of calls, which explains why it answers late.</summary>
    public bool IsSwamped { get; init; }
}

/// <summary>The speed of one kind of disk operation.</summary>
/// <param name="Microseconds">The typical duration; 0 if none was measured in the last seconds.</param>
/// <param name="IsSlow">Whether that is much longer than on a majority of the disks.</param>
internal readonly record struct DiskSpeed(long Microseconds, bool IsSlow);
