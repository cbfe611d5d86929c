using OrleansKv.Consensus;
using OrleansKv.Replication.Clocks;
using OrleansKv.Replication.Cluster;
using OrleansKv.Replication.Peers;
using OrleansKv.Replication.Policies;
using OrleansKv.Replication.Proposing;
using OrleansKv.Replication.Quorums;
using OrleansKv.Replication.Replicas;
using OrleansKv.Replication.Retries;
using OrleansKv.Storage;

namespace OrleansKv.Replication;

/// <summary>Whether a replica can serve, and the status that it reports to clients and peers.</summary>
internal sealed class ReplicaHealth(
    ReplicaOptions options, IAcceptorStore disk, Voters voters, PeerLinks links, ReplicaSet replicas,
    OperationClock clock, StoreTime storeTime, ClockSteps steps, Refusals refusals, PolicyCopy policyCopy,
    RetryLogCopy retryLog, CommitMonitor commits, Availability own, LocalProposers local, BackgroundWork background,
    INodeEnvironment machine)
{
    /// <summary>
    /// Whether the rest of this node is still starting. Meanwhile, a change of the voters does not remove the nodes
    /// that this one replaces.
    /// </summary>
    public Func<bool> IsStarting { get; set; } = () => false;

    public bool IsReady => !own.IsYielding && !own.IsFilling && HasMajority;

    /// <summary>Whether this node and its reachable peers include a voting majority, and this node votes.</summary>
    public bool HasMajority =>
        voters.HasVote && replicas.Quorum.IsMet(replicas.Where(link => link.IsVoting));

    /// <summary>This node's status, for the answer to a ping.</summary>
    public PeerStatus OwnStatus => new(
        voters.HasVote, disk.LastChange, disk.Keys ?? disk.Count, background.DiskBytes, storeTime.OwnUnixNow,
        disk.State.Epoch, IsFull: disk.Room != DiskRoom.Ample, own.IsYielding)
    {
        IsFilling = own.IsFilling || IsAwaited,
        ActiveSilos = local.Grains?.ActiveSilos ?? default,
        UsedPolicies = policyCopy.Last.Version,
        Reconciled = disk.State.Reconciled,
    };

    /// <summary>The status that GET /_/cluster returns.</summary>
    public ClusterStatus Status =>
        background.Clocks.AddTo(WithDisk(Report(IsReady, own.IsStopping, commits.HangsFor)));

    private bool IsAwaited => voters.Voting is { IsJoint: true } change && change.NewDisks.Contains(options.Node)
        && !(change.Current - change.Target).IsEmpty && IsStarting();

    /// <inheritdoc cref="ReplicaHost.PrepareToStopAsync"/>
    public async Task AnnounceStopAsync(CancellationToken cancellation)
    {
        own.BeginStop();
        await Task.WhenAll(links.All.Select(TellAsync));

        async Task TellAsync(PeerLink link)
        {
            var known = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            var timeout = TimeSpan.FromMilliseconds(options.Timing.Round);
            var news = new PeerRequest.News(options.Node, OwnStatus);
            if (!link.TrySend(news, _ => known.TrySetResult(), timeout)) return;
            await Task.WhenAny(KnownAsync(), clock.PauseAsync(options.Timing.Round, cancellation));

            // Wrap the task, or WhenAny would continue on the thread pool, which a simulated node does not have.
            async Task KnownAsync() => await known.Task;
        }
    }

    /// <summary>Records a status that a peer has sent without being asked.</summary>
    public void UpdatePeer(PeerRequest.News news) => links.Find(news.Node)?.Update(news.Status);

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
            // The data folder is gone. The next commit will stop the node.
            return status with { Problem = e.Message.TrimEnd('.'), ProblemCode = ProblemCodes.DiskFailed };
        }
    }

    /// <param name="hangsFor">How long the disk has hung; null if it works.</param>
    private ClusterStatus Report(bool isReady, bool isStopping, TimeSpan? hangsFor)
    {
        var configuration = voters.Configuration;
        var change = background.Driver.Status;
        var nodes = (voters.Listed | change.Current | change.Next).ToArray().Select(StatusOf).ToArray();
        var problem = WhyNotReady(isReady, isStopping, hangsFor);
        var status = new ClusterStatus(
            options.Node.ToString(), "none", isReady, problem?.Text,
            configuration?.ClusterId.ToString("N"), configuration?.ConfigurationEpoch ?? 0, disk.State.Epoch, nodes,
            Scrub: background.Scrubber?.Status, Fill: background.CatchUp.Fill,
            Verification: background.Verifier.Status)
        {
            ProblemCode = problem?.Code,
            CertificateExpires = machine.CertificateExpires,
            ExpiringAuthority = machine.ExpiringAuthority,
            FeatureLevel = disk.Level,
            StuckLock = background.StuckLock,
            TimeStep = steps.Last,
            Voters = change.Current.IsEmpty ? null : NamesOf(change.Current),
            Change = change.Next.IsEmpty ? null : new(
                NamesOf(change.Next), NamesOf(voters.Known!.NewDisks), change.Filling.IsEmpty ? "handover" : "filling",
                change.Progress),
            Removed = change.Standing == Standing.Removed,
            VotersConfirmed = change.IsConfirmed,
            ApplicationKeys = disk.ApplicationKeys,
        };
        return status.OrProblem(ProblemCodes.DisksFull, refusals.NoRoom?.Reason)
            .OrProblem(ProblemCodes.VoterChangeWaiting, Waiting(change))
            .OrProblem(ProblemCodes.OlderNodes, background.Levels.Problem)
            .OrProblem(ProblemCodes.NoAddress, Unlisted)
            .OrProblem(ProblemCodes.ReplicasDiffer, background.Verifier.Alarm)
            .OrProblem(ProblemCodes.ManyRetries, retryLog.Problem)
            .OrProblem(ProblemCodes.LoopFailed, background.Loops.Problem);
    }

    private (string Code, string Text)? WhyNotReady(bool isReady, bool isStopping, TimeSpan? hangsFor)
    {
        var node = options.Node;
        if (voters.NoVoteReason is { } reason)
            return (ProblemCodes.NoVote, FirstStepWithoutVote() is { } first
                ? $"{node} has no vote: {reason}. But first: {first}"
                : $"{node} has no vote: {reason}");
        if (own.IsFilling)
            return (ProblemCodes.Filling,
                $"the new disk of {node} is being filled{(disk.Room >= DiskRoom.Full ? ", but it is full" : "")}");
        if (isReady) return null;
        if (isStopping) return (ProblemCodes.Stopping, $"{node} is stopping");
        if (hangsFor is { } time)
            return (ProblemCodes.DiskHangs,
                $"the disk of {node} hangs: a commit has not completed for {time.TotalSeconds:0.0} s");
        var upgrade = background.Levels.Obstacle;
        if (upgrade is (ProblemCodes.OlderNodes, _)) return upgrade;
        if (voters.Configuration is not { } configuration)
            return (ProblemCodes.NotFormed, voters.Listed.Count > Limits.Voters
                ? $"{node} has found no cluster among {voters.Listed}, and at most {Limits.Voters} nodes can form one"
                : voters.Disagreement ?? $"{node} has not met all of {voters.Listed} yet to form the cluster");
        if (voters.CheckObstacle is { } awaited) return (ProblemCodes.DiskUnconfirmed, awaited);
        if (upgrade is not null) return upgrade;
        var names = configuration.Current == configuration.Target
            ? configuration.Names
            : $"both {configuration.Current} and {configuration.Target}";
        if (!replicas.Quorum.IsMet(replicas.Where(link => link.IsReachable).With(node)))
            return (ProblemCodes.NoMajority,
                $"{node} does not reach a majority of {names}{(Unlisted is { } missing ? $": {missing}" : "")}");
        return voters.HasVote
            ? (ProblemCodes.NoMajority, $"{node} reaches a majority of {names}, but too few of them have a vote yet")
            : (ProblemCodes.DiskUnconfirmed,
                $"{node} is waiting for the other nodes to confirm that its disk is current");
    }

    /// <summary>What must happen before the operator follows the advice for a node without a vote; or null.</summary>
    private string? FirstStepWithoutVote()
    {
        if (background.Levels.Obstacle is (ProblemCodes.OlderNodes, var older)) return older;
        return voters.Standing == Standing.Removed && !voters.IsConfirmed(voters.Known)
            ? $"keep {options.Node} running, because it has not yet seen a majority of the voters in that configuration"
            : voters.CheckObstacle;
    }

    private string? Unlisted => replicas.Quorum.Members - voters.Listed is { IsEmpty: false } missing
        ? $"the list of nodes has no address for the voter {missing}"
        : null;

    private static string? Waiting(VoterStatus change) =>
        change.Problem is { } problem ? $"the change of the voters to {change.Next} is waiting: {problem}" : null;

    private static string[] NamesOf(NodeSet nodes) => [.. nodes.ToArray().Select(node => $"{node}")];

    private NodeStatus StatusOf(NodeId node)
    {
        var status = node == options.Node ? Self() : Peer(node);
        var isRunning = status.State is "self" or "up" or "suspected";
        return isRunning ? status with { Slow = replicas.Verdict.Reasons.GetValueOrDefault(node) } : status;
    }

    private NodeStatus Self() => new(
        options.Node.ToString(), "self", voters.HasVote, voters.Nodes[options.Node].Http, 0, true,
        disk.Keys, background.DiskBytes, 0, disk.Room != DiskRoom.Ample);

    private NodeStatus Peer(NodeId node)
    {
        var http = voters.Nodes.GetValueOrDefault(node).Http;
        var link = links.Find(node);
        var late = background.CatchUp.For(node);
        var isNamed = voters.Known is not { } known || known.Find(node) is not null;
        // A voter and a node outside the configuration exchange only hellos, so no status is known.
        if (link is null || !isNamed || voters.IsOutside)
        {
            var state = link is not { Connection.HasGreeted: true } ? "unreachable" : isNamed ? "up" : "not a voter";
            return new($"{node}", state, isNamed, http, null, null, null, null, null);
        }
        // An empty disk has no configuration to check the peer's disk against, so it takes the peer's word.
        var votes = voters.Configuration is null ? link.Status?.HasVote == true : voters.VotingDisk(node) is not null;
        // A refused disk sends no status, so the last one may describe the disk that it has replaced.
        var status = voters.IsRefused(node) ? null : link.Status;
        double? silent = link.SilentFor == long.MaxValue ? null : link.SilentFor / 1000.0;
        return new(
            $"{node}", State(link, votes), votes, http, late?.Lag, late?.IsCaughtUp, status?.Keys, status?.DiskBytes,
            silent, status?.IsFull);
    }

    private string State(PeerLink link, bool votes)
    {
        if (voters.IsRefused(link.Node)) return "not a voter";
        if (voters.Known?.NewDisks.Contains(link.Node) == true) return "joining";
        if (link.IsAnswering) return !votes ? "not a voter" : link.IsFilling ? "joining" : "up";
        return link.IsConnected ? "suspected" : "unreachable";
    }
}
