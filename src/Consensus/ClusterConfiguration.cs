using System.Collections.Immutable;

namespace OrleansKv.Consensus;

/// <summary>
/// The voters of a cluster. Stored on every replica; every frame has the cluster id and configuration epoch (R34).
/// </summary>
/// <param name="ConfigurationEpoch">1 when the cluster is formed; incremented twice when a disk is replaced.</param>
/// <param name="Voters">
/// Ordered by name. While a disk is replaced, the voter that lost it is not among them (rule R43).
/// </param>
public sealed record ClusterConfiguration(
    Guid ClusterId, long ConfigurationEpoch, ImmutableArray<Voter> Voters)
{
    /// <summary>
    /// The new disk that is being filled, and gets a vote when that is done; null when no disk is being replaced.
    /// </summary>
    public Voter? Joining { get; init; }

    /// <summary>The names of all nodes of the cluster, joined by commas.</summary>
    public string Names => string.Join(',', Members.Select(member => member.Node).Order());

    public Quorum ToQuorum() => Quorum.Of(NodeSet.Of(Members.Select(member => member.Node)), ConfigurationEpoch);

    private IEnumerable<Voter> Members => Joining is null ? Voters : Voters.Append(Joining);

    public Voter? Find(NodeId node)
    {
        foreach (var voter in Voters) // for every request between nodes, so without a closure
            if (voter.Node == node)
                return voter;
        return null;
    }

    /// <summary>The disk of the node that has a vote, or will get one.</summary>
    public Guid? DiskOf(NodeId node) => Members.FirstOrDefault(member => member.Node == node)?.DiskId;

    /// <summary>Whether the disk has a vote, or will get one.</summary>
    public bool HasMember(NodeId node, Guid disk) =>
        Members.Any(member => member.Node == node && member.DiskId == disk);

    /// <summary>
    /// The next configuration, without a voter that lost its disk. Its new disk is filled from all other voters.
    /// </summary>
    public ClusterConfiguration WithJoining(NodeId node, Guid disk) => this with
    {
        ConfigurationEpoch = ConfigurationEpoch + 1,
        Voters = [.. Voters.Where(voter => voter.Node != node)],
        Joining = new(node, disk),
    };

    /// <summary>The next configuration, in which the disk that joins has its vote.</summary>
    public ClusterConfiguration WithJoined() => this with
    {
        ConfigurationEpoch = ConfigurationEpoch + 1,
        Voters = [.. Voters.Append(Joining! with { Joined = ConfigurationEpoch + 1 }).OrderBy(voter => voter.Node)],
        Joining = null,
    };

    public bool Equals(ClusterConfiguration? other) =>
        other is not null && ClusterId == other.ClusterId && ConfigurationEpoch == other.ConfigurationEpoch
        && Voters.AsSpan().SequenceEqual(other.Voters.AsSpan()) && Joining == other.Joining;

    public override int GetHashCode() => HashCode.Combine(ClusterId, ConfigurationEpoch);
}

/// <param name="DiskId">
/// The random id of the disk of the voter; another disk with the same node name has no vote (rule R36).
/// </param>
public sealed record Voter(NodeId Node, Guid DiskId)
{
    /// <summary>The epoch of the first configuration in which the disk has a vote.</summary>
    public long Joined { get; init; } = 1;

    /// <summary>
    /// The boot number in ballots. A new disk of a node starts to count its boots at 1 again, so those of each disk
    /// have a range of their own (rule R44).
    /// </summary>
    /// <param name="boot">The number of the start of the disk.</param>
    public long BallotBoot(long boot) => ((Joined - 1) << 32) + boot;
}
