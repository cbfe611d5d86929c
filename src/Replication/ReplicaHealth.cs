using System.Collections.Immutable;
using OrleansKv.Consensus;
using OrleansKv.Replication.Background;
using OrleansKv.Replication.Cluster;
using OrleansKv.Replication.Operations;
using OrleansKv.Replication.Peers;
using OrleansKv.Replication.Replicas;
using OrleansKv.Storage;

namespace OrleansKv.Replication;

/// <summary>Whether a replica can serve, and the status that it reports to clients and peers.</summary>
internal sealed class ReplicaHealth(
    ReplicaOptions options, IAcceptorStore disk, Voters voters, ImmutableArray<PeerLink> links,
    ClusterContext cluster, CommitMonitor commits, BackgroundWork background, INodeEnvironment machine)
{
    private volatile bool _isStopping;

    public bool IsReady => !IsYielding && HasMajority;

    /// <summary>Whether this node has a vote, and so do enough reachable peers for a majority.</summary>
    public bool HasMajority =>
        voters.HasVote && cluster.Quorum.IsMet(cluster.Where(link => link.IsVoting));

    public NodeSet Yielding
    {
        get
        {
            var all = IsYielding ? default(NodeSet).With(options.Node) : default;
            foreach (var link in links)
                if (link.IsYielding)
                    all = all.With(link.Node);
            return all;
        }
    }

    /// <summary>For the answer to a ping.</summary>
    public PeerStatus OwnStatus => new(
        voters.HasVote, disk.LastChange, disk.Keys ?? disk.Count, background.DiskBytes, cluster.UnixNow,
        disk.State.Epoch, IsFull: disk.Room != DiskRoom.Ample, IsYielding);

    /// <summary>For GET /_/cluster.</summary>
    public ClusterStatus Status => background.Clocks.AddTo(WithDisk(Report(IsReady, _isStopping, commits.HangsFor)));

    private bool IsYielding => _isStopping || commits.HangsFor is not null;

    /// <inheritdoc cref="ReplicaHost.PrepareToStopAsync"/>
    public async Task AnnounceStopAsync(CancellationToken cancellation)
    {
        _isStopping = true;
        await Task.WhenAll(links.Select(TellAsync));

        async Task TellAsync(PeerLink link)
        {
            var known = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            var timeout = TimeSpan.FromMilliseconds(options.Timing.Round);
            var news = new PeerRequest.News(options.Node, OwnStatus);
            if (!link.TrySend(news, _ => known.TrySetResult(), timeout)) return;
            await Task.WhenAny(known.Task, cluster.PauseAsync(options.Timing.Round, cancellation));
        }
    }

    /// <summary>A peer has announced its status before it was asked.</summary>
    public void UpdatePeer(PeerRequest.News news)
    {
        foreach (var link in links)
            if (link.Node == news.Node)
                link.Update(news.Status);
    }

    private ClusterStatus WithDisk(ClusterStatus status)
    {
        try
        {
            if (disk is not RocksStore { Use: var use }) return status;
            var (count, longest) = commits.Recent;
            var hangsFor = commits.HangsFor?.TotalSeconds;
            return status with { Disk = new(use.FreeBytes, use.DiskBytes, count, longest.TotalSeconds, hangsFor) };
        }
        catch (StoreException e)
        {
            return status with { Problem = e.Message.TrimEnd('.') }; // its folder is gone: the next commit stops it
        }
    }

    /// <param name="hangsFor">How long the disk has hung; null if it works.</param>
    private ClusterStatus Report(bool isReady, bool isStopping, TimeSpan? hangsFor)
    {
        var nodes = links.Select(Peer).Append(Self()).OrderBy(n => n.Node, StringComparer.Ordinal).ToArray();
        var configuration = voters.Configuration;
        return new(
            options.Node.ToString(), "none", isReady,
            Problem(isReady, isStopping, hangsFor) ?? cluster.NoRoom?.Reason ?? background.Verifier.Alarm,
            configuration?.ClusterId.ToString("N"), configuration?.ConfigurationEpoch ?? 0, disk.State.Epoch, nodes,
            Scrub: background.Scrubber?.Status, Fill: background.Learner.Status,
            Verification: background.Verifier.Status)
        {
            CertificateExpires = machine.CertificateExpires,
            FeatureLevel = disk.Level,
            StuckLock = background.StuckLock,
            ApplicationKeys = disk.ApplicationKeys,
        };
    }

    private string? Problem(bool isReady, bool isStopping, TimeSpan? hangsFor)
    {
        var node = options.Node;
        if (voters.NoVoteReason is { } reason) return $"{node} has no vote: {reason}";
        if (voters.Filling is not null) return Filling;
        if (isReady) return null;
        if (isStopping) return $"{node} is stopping";
        if (hangsFor is { } time)
            return $"the disk of {node} hangs: a commit has not completed for {time.TotalSeconds:0.0} s";
        if (voters.Configuration is null)
            return voters.Disagreement ?? $"{node} has not met all of {options.Names} yet to form the cluster";
        if (!cluster.Quorum.IsMet(cluster.Where(link => link.IsReachable).With(node)))
            return $"{node} does not reach a majority of {options.Names}";
        return voters.HasVote
            ? $"{node} reaches a majority of {options.Names}, but too few of them have a vote yet"
            : $"{node} is waiting for the other nodes to confirm that its disk is current";
    }

    private string Filling =>
        $"the new disk of {options.Node} is being filled and has no vote yet"
        + (background.Learner.Problem is { } problem ? $": {problem.TrimEnd('.')}" : "");

    private NodeStatus Self() => new(
        options.Node.ToString(), "self", voters.HasVote, options.Nodes[options.Node].Http, 0, true,
        disk.Keys, disk.DiskBytes, 0, disk.Room != DiskRoom.Ample);

    private NodeStatus Peer(PeerLink link)
    {
        var late = voters.Filling is null ? background.CatchUp.For(link.Node) : background.Learner.For(link.Node);
        var votes = voters.VotingDisk(link.Node) is not null;
        double? silent = link.SilentFor == long.MaxValue ? null : link.SilentFor / 1000.0;
        return new(
            link.Node.ToString(), State(link, votes), votes,
            options.Nodes[link.Node].Http, late?.Lag, late?.IsCaughtUp, link.Status?.Keys, link.Status?.DiskBytes,
            silent, link.Status?.IsFull);
    }

    private string State(PeerLink link, bool votes)
    {
        if (voters.Configuration?.Joining?.Node == link.Node) return "joining";
        if (voters.IsRefused(link.Node)) return "not a voter";
        if (link.IsReachable) return votes ? "up" : "not a voter";
        return link.IsConnected ? "suspected" : "unreachable";
    }
}
