using System.Collections.Immutable;
using System.Diagnostics.Metrics;
using Microsoft.Extensions.Logging;
using OrleansKv.Consensus;
using OrleansKv.Replication.Background;
using OrleansKv.Replication.Clocks;
using OrleansKv.Replication.Cluster;
using OrleansKv.Replication.Operations;
using OrleansKv.Replication.Peers;
using OrleansKv.Replication.Replicas;
using OrleansKv.Replication.Watching;
using OrleansKv.Storage;

namespace OrleansKv.Replication;

/// <summary>
/// One node's replica with everything around it: the store, the links to the peers, the formation of the cluster,
/// catch-up.
/// </summary>
public sealed class ReplicaHost : ITermSource, IAsyncDisposable
{
    /// <summary>In milliseconds.</summary>
    private const int SeenPause = 1000;

    private static readonly TimeSpan RetryPause = TimeSpan.FromMilliseconds(100);

    private readonly ReplicaOptions _options;
    private readonly IAcceptorStore _disk;
    private readonly INodeEnvironment _machine;
    private readonly TermAllocator _terms;
    private readonly NodeMembership _membership;
    private readonly IPeerServer _server;
    private readonly ImmutableArray<PeerLink> _links;
    private readonly CatchUpService _catchUp;
    private readonly SharePreparer _sharePreparer;
    private readonly Eraser _eraser;
    private readonly Expirer _expirer;
    private readonly Learner _learner;
    private readonly LevelRaiser _levels;
    private readonly CommitMonitor _commits;
    private readonly ClockCheck _clocks;
    private readonly Scrubber? _scrubber;
    private readonly Verifier _verifier;
    private volatile bool _isStopping;
    private long _diskBytes; // as of at most a second ago: files are counted for it
    private readonly CancellationTokenSource _stop = new();
    private Task _background = Task.CompletedTask;

    /// <param name="fatal">
    /// The node must end: its disk failed, or it is in the wrong cluster. One line for the operator.
    /// </param>
    /// <param name="noVote">Why this store must not vote, whatever the peers say; null if it may.</param>
    /// <param name="seed">The seed of the back-offs.</param>
    internal ReplicaHost(
        ReplicaOptions options, IAcceptorStore disk, ILoggerFactory logs, TimeProvider time,
        Action<Exception> fatal, string? noVote, int seed, INodeEnvironment machine)
    {
        (_options, _disk, _machine) = (options, disk, machine);
        var log = logs.CreateLogger<ReplicaHost>();
        Ids = new(options.Node, disk.Identity.Starts.Current.Id);
        _commits = new(options.Node, time, TimeSpan.FromMilliseconds(options.Timing.Suspicion), log);
        Replica = new(disk, fatal, machine.Thread) { Watch = _commits };
        _membership = new(options, Replica, log, fatal, time, noVote);
        _terms = new(options.Node, () => _membership.BallotBoot);
        var node = new LocalNode(_membership, Replica, () => Store!, machine.Offload, () => OwnStatus, () => CopyPoint,
            UpdatePeer, new(options.Node, time, log), () => _catchUp!.IsCaughtUp);
        _links = [.. options.Nodes.Where(n => n.Key != options.Node).OrderBy(n => n.Key)
            .Select(n => new PeerLink(
                n.Key, n.Value.Peer, machine.Transport(n.Key, n.Value.Peer), node, options.Timing, time, log))];
        _server = machine.Server(node, logs);
        Cluster = new(
            options.Node, [machine.Local(new LocalLink(options.Node, Replica, () => _membership.HasVote)), .. _links],
            this, Ids, options.Timing, time, Seeds(seed), () => _membership.HasVote)
        {
            Level = () => disk.Level,
        };
        Store = new(Cluster, Replica, _links);
        _clocks = new(Cluster, log);
        SystemKeys = new(Cluster, Store.Quorum);
        var pace = new CatchUpPace(options.CatchUpRecords, time);
        _catchUp = new(_links, Replica, Store.Quorum, Cluster, _membership, pace);
        _sharePreparer = new(Cluster, _links, _catchUp);
        _learner = new(_links, Replica, Cluster, _membership, pace);
        _levels = new(_links, Replica, Cluster, _membership, log);
        Watches = new(Replica, Store, Cluster, () => _membership.Voting, log);
        _expirer = new(Replica, Store, Cluster, log);
        if (disk is RocksStore store && options.ScrubBytes is > 0 and var rate)
            _scrubber = new(store, Cluster, rate, log, Replica.Fail);
        _verifier = new(
            Cluster, Replica, Store.Quorum, options.VerifyBytes, () => _scrubber?.Status.Progress is not null, log,
            _stop.Token);
        _eraser = new(disk, new(Cluster, Store.Quorum), Cluster, log, Replica.Fail);
    }

    public OperationIdAllocator Ids { get; }

    public Replica Replica { get; }

    public ClusterContext Cluster { get; }

    public NodeStore Store { get; }

    public SystemKeys SystemKeys { get; }

    public WatchHub Watches { get; }

    public long Epoch => _disk.State.Epoch;

    /// <summary>The cluster whose store this is (rule R34); null until it is formed.</summary>
    public Guid? ClusterId => _membership.Configuration?.ClusterId;

    /// <summary>
    /// Whether this node serves reads and writes: it has a vote, and so do enough reachable nodes for a majority. While
    /// it is stopping or its disk hangs, clients are to use other nodes.
    /// </summary>
    public bool IsReady => !IsYielding && ReachesVotes;

    /// <summary>
    /// The nodes that must not own keys at present, because they are stopping or their disks hang.
    /// </summary>
    public NodeSet Yielding
    {
        get
        {
            var all = IsYielding ? default(NodeSet).With(_options.Node) : default;
            foreach (var link in _links)
                if (link.IsYielding)
                    all = all.With(link.Node);
            return all;
        }
    }

    private bool IsYielding => _isStopping || _commits.HangsFor is not null;

    private bool ReachesVotes =>
        _membership.HasVote && 1 + _links.Count(l => l.IsVoting) >= Tally.Quorum(Cluster.Voters);

    /// <summary>Why this disk has no vote; null while it has one, or has not met the others yet.</summary>
    public string? NoVoteReason => _membership.NoVoteReason;

    /// <summary>The status as known to the replica, without the silo's.</summary>
    public ClusterStatus Status => _clocks.AddTo(WithDisk(
        new StatusReport(_options, _disk, _membership, _links, _catchUp, _learner, _scrubber, _verifier).Make(
            IsReady, _isStopping, _commits.HangsFor, Cluster.NoRoom?.Reason, _machine.CertificateExpires)));

    private ClusterStatus WithDisk(ClusterStatus status)
    {
        try
        {
            if (_disk is not RocksStore { Use: var use }) return status;
            var (count, longest) = _commits.Recent;
            var hangsFor = _commits.HangsFor?.TotalSeconds;
            return status with { Disk = new(use.FreeBytes, use.DiskBytes, count, longest.TotalSeconds, hangsFor) };
        }
        catch (StoreException e)
        {
            return status with { Problem = e.Message.TrimEnd('.') }; // its folder is gone: the next commit stops it
        }
    }

    internal SeenDisks Seen => _membership.Seen;

    private PeerReply.CopyPoint CopyPoint
    {
        get
        {
            // In this order: the last row of an older clear epoch raises the floor before the node is tidy, and after
            // a clear in between it is not tidy any more.
            var (epoch, isTidy) = (Epoch, _eraser.IsTidy);
            var state = _disk.State;
            return new(state.Epoch, state.Floor.Revision, isTidy && state.Epoch == epoch);
        }
    }

    private PeerStatus OwnStatus =>
        new(_membership.HasVote, _disk.LastChange, _disk.Keys ?? _disk.Count, Volatile.Read(ref _diskBytes),
            Cluster.UnixNow, Epoch, IsFull: _disk.Room != DiskRoom.Ample, IsYielding);

    public long ConfigurationEpoch => _membership.CountingEpoch;

    public Ballot NewTerm() => _terms.NewTerm();

    public void Observe(Ballot ballot) => _terms.Observe(ballot);

    /// <summary>Measures the node from now on. Without this call nothing is measured.</summary>
    /// <param name="view">The status that the node reports.</param>
    public void AddMetrics(IMeterFactory meters, IClusterView view)
    {
        var meter = meters.Create(NodeMetrics.MeterName);
        var commits = new CommitMetrics(meter);
        (Store.Metrics, Replica.Metrics, _commits.Metrics) = (new(meter, Cluster.Time), commits, commits);
        NodeMetrics.Observe(meter, Cluster, Replica, Watches, _links);
        if (_disk is RocksStore store)
        {
            store.Synced = commits.Synced;
            NodeMetrics.Observe(meter, store, () => _scrubber?.Tombstones);
        }
        _ = new StatusMetrics(meter, view, Cluster.Time);
    }

    /// <exception cref="StartException">The node cannot listen on the peer port.</exception>
    public async Task StartAsync()
    {
        await _server.StartAsync();
        foreach (var link in _links) link.Start();
        _background = Task.WhenAll(
            _catchUp.RunAsync(_stop.Token), _sharePreparer.RunAsync(_stop.Token), _eraser.RunAsync(_stop.Token),
            _expirer.RunAsync(_stop.Token), _learner.RunAsync(_stop.Token), Watches.RunAsync(_stop.Token),
            _levels.RunAsync(_stop.Token), WatchReadinessAsync(), KeepSeenAsync(), WatchPausesAsync(),
            _scrubber?.RunAsync(_stop.Token) ?? Task.CompletedTask, _verifier.RunAsync(),
            new RunFinder(Replica, Cluster).RunAsync(_stop.Token));
        _membership.Start();
    }

    /// <summary>
    /// Starts to replace the disk of a node by the empty one that it was started with (rule R43). The coordinator
    /// decides; this node asks it.
    /// </summary>
    /// <param name="patience">How long the coordinator is asked again if the connection to it breaks.</param>
    /// <returns>Why not; null when it has started.</returns>
    public async Task<string?> ReplaceAsync(NodeId node, TimeSpan patience = default)
    {
        if (_membership.Known is not { } known) return $"{_options.Node} belongs to no cluster yet.";
        var coordinator = Reconfiguration.Coordinator(known, node);
        if (coordinator == _options.Node) return await _membership.ReplaceAsync(node);
        var link = _links.First(link => link.Node == coordinator);
        for (var since = Cluster.Time.GetTimestamp(); ; await Task.Delay(RetryPause, Cluster.Time))
        {
            var answer = await link.AskAsync(new PeerRequest.Reconfigure(node, Guid.Empty));
            // A new configuration closes the connections between the nodes, perhaps before the answer has arrived.
            if (_membership.Known?.DiskOf(node) != known.DiskOf(node)) return null;
            if (answer is PeerReply.Reconfigured { Refusal: var refusal }) return refusal;
            if (Cluster.Time.GetElapsedTime(since) >= patience)
                return $"{coordinator}, which decides about the replacement of {node}, does not answer.";
        }
    }

    /// <summary>Begins to compare all replicas (rules R53 to R55); <see cref="Status"/> shows how far it is.</summary>
    /// <returns>Why not; null when a comparison is in progress.</returns>
    public string? Verify(long bytesPerSecond) => _verifier.Begin(bytesPerSecond);

    /// <summary>
    /// Called before the node stops: it is no longer ready, and its peers own its keys. It still serves.
    /// </summary>
    /// <returns>Completes when all reachable peers know, or after the timeout of a round.</returns>
    public async Task PrepareToStopAsync()
    {
        _isStopping = true;
        await Task.WhenAll(_links.Select(TellAsync));

        async Task TellAsync(PeerLink link)
        {
            var known = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            var patience = TimeSpan.FromMilliseconds(_options.Timing.Round);
            var news = new PeerRequest.News(_options.Node, OwnStatus);
            if (!link.TrySend(news, _ => known.TrySetResult(), patience)) return;
            await Task.WhenAny(known.Task, Cluster.PauseAsync(_options.Timing.Round, _stop.Token));
        }
    }

    public async ValueTask DisposeAsync()
    {
        await Watches.EndAsync();
        await _stop.CancelAsync();
        foreach (var link in _links) await link.DisposeAsync(); // ends the waits for answers
        await _background;
        await _verifier.Running;
        await _server.DisposeAsync();
        await StoreSeenAsync();
        Replica.Dispose();
        Watches.Dispose();
        _stop.Dispose();
    }

    /// <summary>
    /// What was seen of the peers is stored with the next commit; without one, within a second (rule R39). Slow commits
    /// and wrong clocks are logged at the same times, and the store is measured.
    /// </summary>
    private async Task KeepSeenAsync()
    {
        for (var storing = Task.CompletedTask; !_stop.IsCancellationRequested;)
        {
            MeasureStore();
            await Cluster.PauseAsync(SeenPause, _stop.Token);
            _commits.Report();
            _clocks.Report();
            if (storing.IsCompleted) storing = StoreSeenAsync(); // on a disk that hangs it does not complete
        }
    }

    /// <summary>Does nothing else: what waits for the disk would look like a pause.</summary>
    private async Task WatchPausesAsync()
    {
        for (; !_stop.IsCancellationRequested; Cluster.Pauses.Tick()) await Cluster.PauseAsync(SeenPause, _stop.Token);
    }

    private void MeasureStore()
    {
        try
        {
            Volatile.Write(ref _diskBytes, _disk.DiskBytes);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // The folder cannot be listed at the moment; the last size stays.
        }
    }

    private void UpdatePeer(PeerRequest.News news)
    {
        foreach (var link in _links)
            if (link.Node == news.Node)
                link.Update(news.Status);
    }

    private async Task StoreSeenAsync()
    {
        if (_membership.NoVoteReason is not null || !Seen.IsDirty) return;
        try
        {
            await Replica.AmendAsync(Seen.AddTo);
        }
        catch (IOException)
        {
            // The queue is full, and the next commit stores it; or the store has failed, and the node ends.
        }
    }

    private static Func<int> Seeds(int seed)
    {
        var (gate, random) = (new Lock(), new Random(seed));
        return () =>
        {
            lock (gate) return random.Next();
        };
    }

    /// <summary>
    /// Records the first time that a majority was reached: from then on this node is authoritative for its cluster.
    /// </summary>
    private async Task WatchReadinessAsync()
    {
        while (!_stop.IsCancellationRequested && !_membership.IsServing)
        {
            if (ReachesVotes) _membership.Serve();
            await Cluster.PauseAsync(_options.Timing.Ping, _stop.Token);
        }
    }
}
