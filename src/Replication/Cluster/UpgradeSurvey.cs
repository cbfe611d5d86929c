using OrleansKv.Consensus;

namespace OrleansKv.Replication.Cluster;

/// <summary>
/// What a node knows about the releases of all voters, including itself. Decides, without I/O, whether its disk may
/// leave the feature level of an older release (rule R146).
/// </summary>
/// <param name="Upgraded">Nodes that run this release on their registered disks.</param>
/// <param name="Absent">Nodes that do not answer, not even as an older release.</param>
/// <param name="WithoutDisk">Nodes that answer, but whose registered disk is gone.</param>
internal sealed record UpgradeSurvey(NodeSet Upgraded, NodeSet Absent, NodeSet WithoutDisk)
{
    /// <summary>
    /// Whether the disk may be upgraded. Every round needs a majority of the old voters, so once such a majority is
    /// upgraded, older releases can no longer decide anything.
    /// </summary>
    public bool Permits(Quorum quorum)
    {
        // With two voters, the survivor replaces the other's disk alone, and must be able to vote to do so.
        if (quorum is { IsJoint: false, Members.Count: 2 } && (quorum.Members & WithoutDisk).Count == 1)
            return !(quorum.Members & Upgraded).IsEmpty;
        // New voters that are gone are not waited for: only old voters with a vote can cancel the change.
        return quorum.Old.HasMajority(Upgraded) && quorum.New.HasMajority(Upgraded | Absent | WithoutDisk);
    }
}
