using System.Collections.Immutable;

namespace OrleansKv.Consensus;

/// <summary>
/// The voters of a cluster. Every replica stores this, and every peer frame carries its id and epoch (rule R34).
/// </summary>
/// <param name="ConfigurationEpoch">1 when the cluster is formed; incremented twice by a change of the voters.</param>
/// <param name="Voters">Ordered by name. In a joint configuration, those from before the change (rule R71).</param>
internal sealed record ClusterConfiguration(
    Guid ClusterId, long ConfigurationEpoch, ImmutableArray<Voter> Voters)
{
    /// <summary>The future voters while a change of voters is in progress, ordered by name; otherwise empty.</summary>
    public ImmutableArray<Voter> Next { get; init; } = [];

    /// <summary>
    /// Whether this is a disk replacement that a release below feature level 3 began. One node decided those, without
    /// consensus.
    /// </summary>
    public bool IsLegacyReplacement { get; init; }

    public bool IsJoint => !Next.IsEmpty;

    /// <summary>The names of <see cref="Voters"/>.</summary>
    public NodeSet Current => NamesOf(Voters);

    /// <summary>The voters' names after the change in progress, or the current names if there is none.</summary>
    public NodeSet Target => NamesOf(IsJoint ? Next : Voters);

    /// <summary>The nodes for which the change in progress adds a disk: new nodes and replacements.</summary>
    public NodeSet NewDisks => NamesOf(Next.Except(Voters));

    /// <summary>The names of all nodes of the cluster, joined by commas.</summary>
    public string Names => $"{Current | Target}";

    public Quorum ToQuorum() => new(ConfigurationEpoch, new(Current, Replaced: Current & NewDisks), new(Target));

    /// <summary>
    /// Finds the voter with this name. While the node's disk is being replaced, returns the voter with the new disk.
    /// </summary>
    public Voter? Find(NodeId node) => Find(Next, node) ?? Find(Voters, node);

    /// <inheritdoc cref="Find(NodeId)"/>
    public Guid? DiskOf(NodeId node) => Find(node)?.DiskId;

    /// <summary>Whether this disk of the node has a vote.</summary>
    public bool HasMember(NodeId node, Guid disk) => DiskOf(node) == disk;

    /// <summary>Begins a change of voters: returns the joint configuration of the old and new voters.</summary>
    /// <param name="newDisks">The disk ids of the nodes that are added, or whose disks are replaced.</param>
    public ClusterConfiguration Begin(NodeSet target, IReadOnlyDictionary<NodeId, Guid> newDisks) => this with
    {
        ConfigurationEpoch = ConfigurationEpoch + 1,
        Next =
        [
            .. target.ToArray().Select(node => newDisks.TryGetValue(node, out var disk)
                ? new Voter(node, disk) { Joined = ConfigurationEpoch + 1 }
                : Find(node)!),
        ],
    };

    /// <summary>
    /// Completes a change of voters, once the keys are handed over: returns the configuration with only the new voters
    /// (rule R76).
    /// </summary>
    public ClusterConfiguration Finish() => new(ClusterId, ConfigurationEpoch + 1, Next);

    /// <summary>
    /// Cancels a change of voters, which is safe at any time: returns the configuration with only the old voters (rule
    /// R76).
    /// </summary>
    public ClusterConfiguration Cancel() => new(ClusterId, ConfigurationEpoch + 1, Voters);

    /// <summary>
    /// Whether this configuration can result from an earlier one by changes of the voters. It cannot if it has a disk
    /// that the earlier one had already dropped, because such a disk never votes again (rule R73).
    /// </summary>
    public bool MayDescendFrom(ClusterConfiguration earlier) =>
        ClusterId == earlier.ClusterId && ConfigurationEpoch > earlier.ConfigurationEpoch
        && Voters.Concat(Next).All(voter => voter.Joined > earlier.ConfigurationEpoch
            || earlier.Voters.Contains(voter) || earlier.Next.Contains(voter));

    public bool Equals(ClusterConfiguration? other) =>
        other is not null && ClusterId == other.ClusterId && ConfigurationEpoch == other.ConfigurationEpoch
        && Voters.AsSpan().SequenceEqual(other.Voters.AsSpan()) && Next.AsSpan().SequenceEqual(other.Next.AsSpan())
        && IsLegacyReplacement == other.IsLegacyReplacement;

    public override int GetHashCode() => HashCode.Combine(ClusterId, ConfigurationEpoch);

    private static NodeSet NamesOf(IEnumerable<Voter> voters) => NodeSet.Of(voters.Select(voter => voter.Node));

    private static Voter? Find(ImmutableArray<Voter> voters, NodeId node)
    {
        foreach (var voter in voters) // for every request between nodes, so without a closure
            if (voter.Node == node)
                return voter;
        return null;
    }
}

/// <summary>A node, with the disk whose answers count toward a majority.</summary>
/// <param name="DiskId">
/// The random id of the disk of the voter; another disk with the same node name has no vote (rule R36).
/// </param>
internal sealed record Voter(NodeId Node, Guid DiskId)
{
    /// <summary>The epoch of the first configuration in which the disk has a vote.</summary>
    public long Joined { get; init; } = 1;

    /// <summary>
    /// Computes the boot number for this voter's ballots. A replacement disk counts its boots from 1 again, so each
    /// disk gets a separate range of numbers (rule R44).
    /// </summary>
    /// <param name="boot">The number of times that the disk has been opened.</param>
    public long BallotBoot(long boot) => ((Joined - 1) << 32) + boot;
}
