using System.Collections.Immutable;
using System.Security.Cryptography;
using System.Text;
using OrleansKv.Consensus;
using OrleansKv.Replication.Peers;
using OrleansKv.Storage;

namespace OrleansKv.Replication.Cluster;

/// <summary>What a node must do about its cluster membership after a handshake with a peer.</summary>
internal abstract record FormationStep
{
    private FormationStep()
    {
    }

    public sealed record Nothing : FormationStep;

    /// <summary>Store this configuration, and use it once it is on disk.</summary>
    public sealed record Adopt(ClusterConfiguration Configuration) : FormationStep;

    /// <summary>This disk has no vote, because the configuration does not list it for this node (rule R36).</summary>
    /// <param name="In">
    /// The configuration that denies the vote. Only a later one of the same cluster can grant it.
    /// </param>
    public sealed record NoVote(string Reason, ClusterConfiguration In) : FormationStep;

    /// <summary>
    /// This node was removed from the voters: store the configuration, and never vote with this disk again.
    /// </summary>
    public sealed record Leave(ClusterConfiguration Configuration) : FormationStep;

    /// <summary>The node does not belong to this cluster and must stop.</summary>
    /// <param name="IsTransient">Whether the problem may be temporary, so that the next start could succeed.</param>
    public sealed record Refuse(string Reason, bool IsTransient = false) : FormationStep;
}

/// <summary>
/// Decides how a cluster is formed and which disks belong to it (rule R35). Does no I/O, and keeps no state except the
/// hellos (handshake messages) that it has received.
/// </summary>
/// <remarks>
/// A node that has met all configured voters, all of them with empty disks, announces the cluster id, which is
/// computed from the disks. It forms the cluster once all others have announced the same id. A node that decided
/// alone could form a second cluster: A and B form the cluster and serve, the disk of B is lost, and C, which met
/// A long ago, would form another cluster with the new disk of B.
/// </remarks>
internal sealed class Formation(NodeId self, Guid diskId, string configured)
{
    private readonly SortedDictionary<NodeId, Hello> _empty = [];
    private string _configured = configured;
    private bool _hasMetCluster;

    /// <summary>
    /// The backup that this disk was restored from, if any. It goes into the cluster id, so only disks with the same
    /// backup and floor form a cluster (rules R86 and R179).
    /// </summary>
    public StoreOrigin? Origin { get; init; }

    /// <inheritdoc cref="ReplicaOptions.Advice"/>
    public VoteAdvice? Advice { get; init; }

    /// <summary>
    /// The id that the cluster would get from the nodes' empty disks; Guid.Empty until all those disks have been met.
    /// </summary>
    public Guid Forming => Candidate()?.ClusterId ?? Guid.Empty;

    /// <summary>Decides what this node must do about a peer's handshake message.</summary>
    /// <param name="mine">The configuration of this disk; null while it belongs to no cluster.</param>
    /// <param name="iServe">
    /// Whether this node has reached a majority since it started. If so, it does not stop for a peer of another
    /// cluster.
    /// </param>
    public FormationStep On(Hello theirs, ClusterConfiguration? mine, bool iServe)
    {
        if (theirs.Node == self) return new FormationStep.Nothing(); // from this name, not a peer
        var isListed = _configured.Split(',').Contains(theirs.Node.ToString());
        if (theirs.Configuration is not { } other)
            return mine is null ? OnEmpty(theirs, isListed) : new FormationStep.Nothing();
        _empty.Remove(theirs.Node);
        if (mine is not null) return Compare(theirs, other, mine, iServe || !isListed);
        if (!isListed) return new FormationStep.Nothing();
        _hasMetCluster = true;

        // A disk that was restored from a backup may join only the cluster that it helped form. In any other, its rows
        // would bring deleted keys back (rule R86).
        return Origin is null || RestoredDisks.IsFounder(other, self, diskId)
            ? Join(other, mine: null)
            : RestoredDisks.Refusal(theirs.Node);
    }

    /// <summary>
    /// Sets the node names from the cluster file. If they have changed, the empty disks met so far are forgotten.
    /// </summary>
    public void SetNames(string names)
    {
        if (names != _configured) _empty.Clear();
        _configured = names;
    }

    /// <summary>Forms the cluster if all other nodes announced the same id. A single node needs no hello.</summary>
    public FormationStep Form() =>
        Candidate() is { } all && _empty.Values.All(hello => hello.Forming == all.ClusterId)
            ? new FormationStep.Adopt(all)
            : new FormationStep.Nothing();

    /// <summary>Checks whether a stored configuration gives this disk a vote, regardless of the cluster file.</summary>
    public FormationStep OnStored(ClusterConfiguration mine) =>
        mine.HasMember(self, diskId) ? new FormationStep.Nothing() : WithoutVote(mine);

    /// <summary>
    /// Decides what to do about a chosen configuration of this cluster. It is ignored unless it is newer than the
    /// stored one.
    /// </summary>
    public FormationStep OnChosen(ClusterConfiguration other, ClusterConfiguration mine) =>
        other.ConfigurationEpoch <= mine.ConfigurationEpoch ? new FormationStep.Nothing() : Join(other, mine);

    /// <summary>
    /// Handles a handshake while neither disk belongs to a cluster. Different lists of nodes are an error, unless a
    /// cluster exists and this node is waiting to be added.
    /// </summary>
    private FormationStep OnEmpty(Hello theirs, bool isListed)
    {
        if (theirs.Configured != _configured)
        {
            _empty.Remove(theirs.Node);
            return Wrong(
                _hasMetCluster,
                $"{theirs.Node}'s configuration names the nodes {theirs.Configured}, this one's {_configured}:"
                + " give all of them the same list of nodes");
        }
        if (isListed) _empty[theirs.Node] = theirs;
        return Form();
    }

    private FormationStep Join(ClusterConfiguration other, ClusterConfiguration? mine)
    {
        // The disk id must match, not only the name: another disk lacks the promises of this voter (rule R36).
        if (other.HasMember(self, diskId)) return new FormationStep.Adopt(other);
        return other.Find(self) is null && mine?.HasMember(self, diskId) == true
            ? new FormationStep.Leave(other)
            : WithoutVote(other);
    }

    private FormationStep.NoVote WithoutVote(ClusterConfiguration other) => new(
        other.Find(self) is null
            ? $"it has not been added to the cluster, whose voters are {other.Target}. To add it: "
                + (Advice?.Add ?? $"kv node add {self}")
            : "the data folder was emptied or replaced: the cluster knows another disk under this name. To give this"
                + $" one its vote: {Advice?.Replace ?? $"kv node replace {self}"}",
        other);

    private ClusterConfiguration? Candidate()
    {
        var disks = new SortedDictionary<NodeId, Guid>(_empty.ToDictionary(e => e.Key, e => e.Value.DiskId))
        {
            [self] = diskId,
        };
        if (string.Join(',', disks.Keys) != _configured || disks.Count > Limits.Voters) return null;
        var text = string.Join(';', disks.Select(pair => $"{pair.Key}={pair.Value:N}"));
        if (Origin is { } origin) text += $";{origin.Digest:N};{origin.Rows};{origin.Floor}";
        var id = new Guid(SHA256.HashData(Encoding.UTF8.GetBytes(text)).AsSpan(0, 16));
        return new(id, 1, [.. disks.Select(pair => new Voter(pair.Key, pair.Value))]);
    }

    private FormationStep Compare(
        Hello theirs, ClusterConfiguration other, ClusterConfiguration mine, bool iServe)
    {
        if (other.ClusterId != mine.ClusterId)
        {
            // Only a serving cluster with the same list of nodes shows that this folder is the wrong one. Otherwise a
            // stray node could stop the nodes of a healthy cluster.
            var isInWrongCluster = !iServe && theirs.IsServing && theirs.Configured == _configured;
            return Wrong(
                ignore: !isInWrongCluster,
                $"the data folder belongs to cluster {mine.ClusterId:N}, but {theirs.Node} serves cluster"
                + $" {other.ClusterId:N}: start it with its own cluster, or give this node its own folder");
        }
        return OnChosen(other, mine);
    }

    private static FormationStep Wrong(bool ignore, string reason) =>
        ignore ? new FormationStep.Nothing() : new FormationStep.Refuse(reason);
}
