using System.Collections.Immutable;
using OrleansKv.Consensus;
using OrleansKv.Replication.Background;
using OrleansKv.Replication.Cluster;
using OrleansKv.Replication.Peers;
using OrleansKv.Storage;

namespace OrleansKv.Replication;

/// <summary>The status of this node, and of the other nodes as this one sees them, for GET /_/cluster.</summary>
internal sealed class StatusReport(
    ReplicaOptions options, IAcceptorStore disk, NodeMembership membership, ImmutableArray<PeerLink> links,
    CatchUpService catchUp, Learner learner, Scrubber? scrubber, Verifier verifier)
{
    /// <param name="noRoom">Why values are refused; null when they are accepted.</param>
    /// <param name="hangsFor">How long the disk has hung; null if it works.</param>
    public ClusterStatus Make(
        bool isReady, bool isStopping, TimeSpan? hangsFor, string? noRoom, DateTimeOffset? certificateExpires)
    {
        var nodes = links.Select(Peer).Append(Self()).OrderBy(n => n.Node, StringComparer.Ordinal).ToArray();
        var configuration = membership.Configuration;
        return new(
            options.Node.ToString(), "none", isReady,
            Problem(isReady, isStopping, hangsFor) ?? noRoom ?? verifier.Alarm,
            configuration?.ClusterId.ToString("N"), configuration?.ConfigurationEpoch ?? 0, disk.State.Epoch, nodes,
            Scrub: scrubber?.Status, Fill: learner.Status, Verification: verifier.Status)
        {
            CertificateExpires = certificateExpires,
            FeatureLevel = disk.Level,
        };
    }

    private string? Problem(bool isReady, bool isStopping, TimeSpan? hangsFor)
    {
        var node = options.Node;
        if (membership.NoVoteReason is { } reason) return $"{node} has no vote: {reason}";
        if (membership.Filling is not null) return Filling;
        if (isReady) return null;
        if (isStopping) return $"{node} is stopping";
        if (hangsFor is { } time)
            return $"the disk of {node} hangs: a commit has not completed for {time.TotalSeconds:0.0} s";
        if (membership.Configuration is null)
            return $"{node} has not met all of {options.Names} yet to form the cluster";
        if (1 + links.Count(link => link.IsReachable) < Tally.Quorum(options.Nodes.Count))
            return $"{node} does not reach a majority of {options.Names}";
        return membership.HasVote
            ? $"{node} reaches a majority of {options.Names}, but too few of them have a vote yet"
            : $"{node} is waiting for the other nodes to confirm that its disk is current";
    }

    private string Filling =>
        $"the new disk of {options.Node} is being filled and has no vote yet"
        + (learner.Problem is { } problem ? $": {problem.TrimEnd('.')}" : "");

    private NodeStatus Self() => new(
        options.Node.ToString(), "self", membership.HasVote, options.Nodes[options.Node].Http, 0, true,
        disk.Keys, disk.DiskBytes, 0, disk.Room != DiskRoom.Ample);

    private NodeStatus Peer(PeerLink link)
    {
        var late = membership.Filling is null ? catchUp.For(link.Node) : learner.For(link.Node);
        var votes = membership.VotingDisk(link.Node) is not null;
        double? silent = link.SilentFor == long.MaxValue ? null : link.SilentFor / 1000.0;
        return new(
            link.Node.ToString(), State(link, votes), votes,
            options.Nodes[link.Node].Http, late?.Lag, late?.IsCaughtUp, link.Status?.Keys, link.Status?.DiskBytes,
            silent, link.Status?.IsFull);
    }

    private string State(PeerLink link, bool votes)
    {
        if (membership.Configuration?.Joining?.Node == link.Node) return "joining";
        if (membership.IsRefused(link.Node)) return "not a voter";
        if (link.IsReachable) return votes ? "up" : "not a voter";
        return link.IsConnected ? "suspected" : "unreachable";
    }
}
