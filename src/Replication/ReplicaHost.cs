using System.Diagnostics.Metrics;
using Microsoft.Extensions.Logging;
using OrleansKv.Consensus;
using OrleansKv.Replication.CatchUp;
using OrleansKv.Replication.Clocks;
using OrleansKv.Replication.Cluster;
using OrleansKv.Replication.Diagnostics;
using OrleansKv.Replication.Keys;
using OrleansKv.Replication.Peers;
using OrleansKv.Replication.Proposing;
using OrleansKv.Replication.Quorums;
using OrleansKv.Replication.Reconfiguring;
using OrleansKv.Replication.Replicas;
using OrleansKv.Replication.Restores;
using OrleansKv.Replication.Routing;
using OrleansKv.Replication.Watching;
using OrleansKv.Storage;

namespace OrleansKv.Replication;

/// <summary>
/// Builds, starts and stops a node's replica with its peer links, operations and background work. The rest of the node
/// reaches them through this type.
/// </summary>
internal sealed class ReplicaHost : IAsyncDisposable
{
    private readonly Voters _voters;
    private readonly INodeEnvironment _machine;
    private readonly IPeerServer _server;
    private readonly PeerLinks _links;
    private readonly VoterChanges _changes;
    private readonly CommitMonitor _commits;
    private readonly BackgroundWork _background;
    private readonly ReplicaHealth _health;
    private readonly ClockSaver? _clockSaver;
    private readonly CancellationTokenSource _stop = new();
    private Task _running = Task.CompletedTask;

    /// <param name="fatal">
    /// Called when the node must stop, because its disk has failed or it is in the wrong cluster. The exception has a
    /// one-line message for the operator.
    /// </param>
    /// <param name="noVote">Why this store must not vote, whatever the peers say; null if it may.</param>
    /// <param name="seed">The random seed for retry delays.</param>
    internal ReplicaHost(
        ReplicaOptions options, IAcceptorStore disk, ILoggerFactory logs, TimeProvider time,
        Action<Exception> fatal, string? noVote, int seed, INodeEnvironment machine)
    {
        var log = logs.CreateLogger<ReplicaHost>();
        Ids = new(options.Node, disk.Identity.Starts.Current.Id);
        _commits = new(options.Node, time, TimeSpan.FromMilliseconds(options.Timing.Suspicion), log);
        Replica = new(disk, fatal, machine.Thread, _commits, time, machine.Offload)
        {
            HasNoMajorityRoom = HasNoMajorityRoom,
            MaxScanDelay = TimeSpan.FromMilliseconds(options.Timing.Operation / 2),
        };
        Loops = new(options.Node, time, log, Replica.Fail);
        _voters = new(options, Replica, log, fatal, time, noVote) { HasMajority = () => _health!.HasMajority };
        var shifts = new ClockShifts();
        _links = new(
            machine.Local(new LocalLink(options.Node, Replica, () => _voters.HasVote)),
            (node, peer) => new(node, peer, machine.Transport(node, peer), _voters, options.Timing, time, log, shifts)
            {
                ClockMeasured = () => Services?.Agreement.Observe(),
                SpeedReported = () => _background?.SlowNodes.UpdateVerdict(),
            });
        _links.Set(options.Nodes.Select(node => KeyValuePair.Create(node.Key, node.Value.Peer)));
        var terms = new NodeTerms(options.Node, disk, _voters);
        var services = Services = new(
            _voters, _links, terms, Ids, new(time, options.Timing), seed, new(options.ParkedTerms), Replica.DroppedIds,
            Loops.Report);
        services.Steps.Restore(machine.ClockMemory?.Load());
        // A folder that must not vote may belong to another node, so do not write to it.
        _clockSaver = noVote is null
            && machine.ClockMemory is { } memory ? new(services.Clock, services.Steps, memory) : null;
        Proposers = new(
            services.Clock,
            new(services.Replicas, key => services.ProposerFactory.Create(key, Replica), options.ActiveKeyBytes))
        {
            Budget = new(services.Clock, () => services.PolicyCopy.Last, Replica),
            Rows = Replica.Rows,
        };
        var keys = services.NewKeyOperations(Proposers);
        var maintenance = new KeyMaintenance(
            services.Replicas, services.Clock, services.StoreTime, services.ClockWait, services.Refusals, services.Ids,
            services.ProposerFactory, services.Locks, services.PolicyReader, keys, Proposers);
        var pace = new CatchUpPace(options.CatchUpRecords, time, () => Replica.Served);
        CatchUp = new(_links, Replica, maintenance, services.Replicas, services.Terms, services.Clock, _voters, pace);
        var availability = new Availability(_commits, CatchUp);
        Owners = new(services.Role, services.Replicas, _links, availability, Proposers);
        Operations = new(services, Replica, _links, Proposers, keys, maintenance, Owners, CatchUp);
        Store = new(
            services.Role, services.Replicas, services.Clock, services.StoreTime, services.Refusals,
            services.RetryDates, Replica, Operations)
        {
            Restores = new ClusterRestores(
                services.Clock, services.Refusals, services.PolicyCopy, services.PolicyReader, Replica,
                Operations.Histories, () => _voters.Known?.ClusterId),
        };
        Watches = new(
            Replica, keys, Operations.Lister, services.Replicas, services.Terms, services.Clock, services.StoreTime,
            services.Steps, services.Locks, services.PolicyCopy, () => CatchUp.IsFilling ? null : _voters.Voting,
            IsStalled);
        _voters.VoteLost += Watches.Interrupt;
        _voters.Switched += OnSwitched;
        _background = new(
            options, Replica, _voters, _links, services, Operations, CatchUp, Watches, _commits, Loops, log,
            machine.SampleSaturation, _stop.Token);
        _health = new(
            options, disk, _voters, _links, services.Replicas, services.Clock, services.StoreTime, services.Steps,
            services.Refusals, services.PolicyCopy, services.RetryLog, _commits, availability, Proposers, _background,
            machine);
        _changes = new(
            services.Role, services.Replicas, services.Clock, services.Pauses, _voters, _links,
            _background.Driver.Succession);
        Arrival = new(services.Replicas, services.Clock);
        Local = new(
            _voters, Replica, Operations, services.Executions, _health, _background, _changes, Arrival,
            new(options.Node, time, log));
        _machine = machine;
        _server = machine.Server(Local, logs);
    }

    /// <summary>
    /// Raised after this node has stored a new voter configuration. <see cref="Members"/> already reflects it.
    /// </summary>
    public event Action? Switched;

    public OperationIdAllocator Ids { get; }

    public Replica Replica { get; }

    public NodeId Self => Services.Self;

    public ReplicaSet Replicas => Services.Replicas;

    public StoreTime StoreTime => Services.StoreTime;

    public PauseDetector Pauses => Services.Pauses;

    public OperationClock Clock => Services.Clock;

    public LoopRunner Loops { get; }

    public NodeStore Store { get; }

    public KeyOwners Owners { get; }

    /// <summary>This node's proposers, to which a silo attaches its key grains.</summary>
    public LocalProposers Proposers { get; }

    public SystemKeys SystemKeys => Operations.SystemKeys;

    public ArrivalCheck Arrival { get; }

    public WatchHub Watches { get; }

    public IPeerMessages Messages => Operations.Messages;

    /// <summary>The id of the cluster that this store belongs to (rule R34); null until it is formed.</summary>
    public Guid? ClusterId => _voters.Configuration?.ClusterId;

    /// <summary>
    /// Whether this node serves reads and writes: it has a vote, and reaches a majority of the voters. False while it
    /// is stopping or its disk hangs, so that clients use other nodes.
    /// </summary>
    public bool IsReady => _health.IsReady;

    /// <summary>Why this disk has no vote; null if it has one, or has not met its peers yet.</summary>
    public string? NoVoteReason => _voters.NoVoteReason;

    /// <summary>The cluster's status as this replica knows it, without the state of the Orleans silo.</summary>
    public ClusterStatus Status => _health.Status;

    /// <summary>The voters, and the progress of a change of voters.</summary>
    public VoterStatus Voters => _background.Driver.Status;

    /// <summary>The old and the new voters; before a cluster is known, the nodes of the cluster file. Cheap.</summary>
    public NodeSet Members => Replicas.Quorum.Members;

    /// <summary>Whether this node was removed from the voters. The disk remembers that across restarts.</summary>
    public bool IsRemoved => _voters.Standing == Standing.Removed;

    /// <inheritdoc cref="ReplicaHealth.IsStarting"/>
    public Func<bool> IsStarting
    {
        get => _health.IsStarting;
        set => _health.IsStarting = value;
    }

    /// <summary>The driver of voter changes, exposed for tests.</summary>
    internal VoterChangeDriver Driver => _background.Driver;

    internal BaseServices Services { get; }

    internal CatchUpService CatchUp { get; }

    internal NodeOperations Operations { get; }

    /// <summary>The handler of hellos and requests from peers.</summary>
    internal LocalNode Local { get; }

    internal SeenDisks Seen => _voters.Seen;

    /// <inheritdoc cref="PeerLink.HasLeft"/>
    public bool HasLeft(NodeId peer) => _links.Find(peer) is { HasLeft: true };

    /// <summary>Starts recording the node's metrics. Without this call, none are recorded.</summary>
    /// <param name="view">The status that the node reports.</param>
    public void AddMetrics(IMeterFactory meters, IClusterView view)
    {
        var meter = meters.Create(NodeMetrics.MeterName);
        var commits = new CommitMetrics(meter);
        Store.Metrics = new(meter, Clock.Time);
        _commits.Metrics = commits;
        NodeMetrics.Observe(meter, Services, Replica, Watches, _links, Operations.Transactions);
        NodeMetrics.Observe(meter, _background);
        if (Replica.Store is RocksStore store)
        {
            store.Synced = commits.Synced;
            NodeMetrics.Observe(meter, store, () => _background.Scrubber?.Tombstones);
        }
        _ = new StatusMetrics(meter, view, Clock.Time);
    }

    /// <exception cref="StartException">The node cannot listen on the peer port.</exception>
    public async Task StartAsync()
    {
        await _server.StartAsync();
        _links.Start(Loops, link => CatchUp.Follow(link, Loops, _machine.RunInBackground, _stop.Token));
        _running = _background.RunAsync(() => _health.HasMajority, _machine.RunInBackground);
        if (_clockSaver is not null)
            _running = Task.WhenAll(_running, Loops.RunAsync("saving the time", _clockSaver.RunAsync, _stop.Token));
        _voters.Start();
    }

    /// <summary>
    /// Applies the list of nodes from a reloaded cluster file. It does not change the voters. Calls must not overlap.
    /// </summary>
    /// <returns>Why nothing was changed; null if the list is in use.</returns>
    public string? SetNodes(IReadOnlyDictionary<NodeId, (string Http, string Peer)> nodes)
    {
        var dropped = _voters.Listed - NodeSet.Of(nodes.Keys);
        if (dropped.Contains(Self)) return $"it leaves out {Self}, which is this node";

        // A node that died while it was being added may be dropped, or two voters could wait for it forever (rule R41).
        var quorum = Replicas.Quorum;
        var needed = quorum.Old.Names | quorum.Members.Where(node => _links.Find(node)?.Connection.HasGreeted == true);
        if (_voters.Known is not null && (dropped & needed) is { IsEmpty: false } voters)
            return $"it leaves out the voter {voters}: remove a node from the cluster first, then from the list";
        _links.Set(nodes.Select(node => KeyValuePair.Create(node.Key, node.Value.Peer)));
        _voters.Nodes = nodes;
        return null;
    }

    /// <summary>
    /// Begins to add, remove or replace voters (rules R71 to R78). The voters complete the change by themselves, and
    /// <see cref="Voters"/> shows its progress. Repeating the request is harmless.
    /// </summary>
    /// <param name="patience">How long to keep retrying after a temporary refusal.</param>
    public Task<VoterChangeResult> ChangeVotersAsync(VoterChange change, TimeSpan patience = default) =>
        _changes.RunAsync(change, patience, _stop.Token);

    /// <summary>Cancels the change in progress, if any, which restores the previous voters.</summary>
    /// <inheritdoc cref="ChangeVotersAsync" path="/param[@name='patience']"/>
    public Task<VoterChangeResult> CancelChangeAsync(TimeSpan patience = default) =>
        _changes.RunAsync(null, patience, _stop.Token);

    /// <summary>Begins to replace a node's lost disk with the empty one on which the node now runs.</summary>
    /// <returns>The reason for a refusal; null if the replacement has begun.</returns>
    public async Task<string?> ReplaceAsync(NodeId node, TimeSpan patience = default) =>
        (await ChangeVotersAsync(new(Replace: NodeSet.Of(node)), patience)).Refusal;

    /// <summary>Begins to compare all replicas (rules R53 to R55); <see cref="Status"/> shows the progress.</summary>
    /// <returns>The reason for a refusal; null if a comparison is now in progress.</returns>
    public string? Verify(long bytesPerSecond) => _background.Verifier.Begin(bytesPerSecond);

    /// <summary>
    /// Announces that this node is about to stop, so that its peers take over its keys. It is then no longer ready, but
    /// still serves requests.
    /// </summary>
    /// <returns>Completes when all reachable peers know, or after the timeout of a round.</returns>
    public Task PrepareToStopAsync() => _health.AnnounceStopAsync(_stop.Token);

    public async ValueTask DisposeAsync()
    {
        await Watches.EndAsync();
        await _stop.CancelAsync();
        await _links.DisposeAsync(); // ends the waits for answers
        await CatchUp.EndedAsync();
        await _running;
        await _background.Verifier.Running;
        await _server.DisposeAsync();
        await _background.StoreSeenAsync();
        Replica.Dispose();
        Watches.Dispose();
        _stop.Dispose();
    }

    private bool HasNoMajorityRoom() => Services.Refusals.NoRoom is not null;

    private bool IsStalled() => !_health.HasMajority || _commits.HangsFor is not null
        || Replica.Rows.Reads.LongestRunning.TotalMilliseconds >= Clock.Timing.Suspicion;

    private void OnSwitched()
    {
        foreach (var link in _links.All) link.OnSwitched();
        Switched?.Invoke();
    }

    private sealed class NodeTerms(NodeId node, IAcceptorStore disk, Voters voters) : ITermSource
    {
        private readonly TermAllocator _terms = new(node, () => voters.BallotBoot);

        public long Epoch => disk.State.Epoch;

        public Quorum Quorum => voters.Quorum;

        public Ballot NewTerm()
        {
            _terms.Observe(disk.State.Seal); // saves a refused prepare
            return _terms.NewTerm();
        }

        public void Observe(Ballot ballot) => _terms.Observe(ballot);
    }
}
