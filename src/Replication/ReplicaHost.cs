using System.Collections.Immutable;
using System.Diagnostics.Metrics;
using Microsoft.Extensions.Logging;
using OrleansKv.Consensus;
using OrleansKv.Replication.Background;
using OrleansKv.Replication.Cluster;
using OrleansKv.Replication.Operations;
using OrleansKv.Replication.Peers;
using OrleansKv.Replication.Replicas;
using OrleansKv.Replication.Watching;
using OrleansKv.Storage;

namespace OrleansKv.Replication;

/// <summary>
/// One node's replica with everything around it: builds the parts, starts and stops them, and is what the rest of the
/// node sees of them.
/// </summary>
public sealed class ReplicaHost : IAsyncDisposable
{
    private static readonly TimeSpan RetryPause = TimeSpan.FromMilliseconds(100);

    private readonly ReplicaOptions _options;
    private readonly Voters _voters;
    private readonly IPeerServer _server;
    private readonly ImmutableArray<PeerLink> _links;
    private readonly CommitMonitor _commits;
    private readonly BackgroundWork _background;
    private readonly ReplicaHealth _health;
    private readonly CancellationTokenSource _stop = new();
    private Task _running = Task.CompletedTask;

    /// <param name="fatal">
    /// The node must end: its disk failed, or it is in the wrong cluster. One line for the operator.
    /// </param>
    /// <param name="noVote">Why this store must not vote, whatever the peers say; null if it may.</param>
    /// <param name="seed">The seed of the back-offs.</param>
    internal ReplicaHost(
        ReplicaOptions options, IAcceptorStore disk, ILoggerFactory logs, TimeProvider time,
        Action<Exception> fatal, string? noVote, int seed, INodeEnvironment machine)
    {
        _options = options;
        var log = logs.CreateLogger<ReplicaHost>();
        Ids = new(options.Node, disk.Identity.Starts.Current.Id);
        _commits = new(options.Node, time, TimeSpan.FromMilliseconds(options.Timing.Suspicion), log);
        Replica = new(disk, fatal, machine.Thread, _commits);
        _voters = new(options, Replica, log, fatal, time, noVote);
        _links = [.. options.Nodes.Where(n => n.Key != options.Node).OrderBy(n => n.Key)
            .Select(n => new PeerLink(
                n.Key, n.Value.Peer, machine.Transport(n.Key, n.Value.Peer), _voters, options.Timing, time, log))];
        ImmutableArray<IReplicaLink> listed =
            [machine.Local(new LocalLink(options.Node, Replica, () => _voters.HasVote)), .. _links];
        Cluster = new(
            options.Node, () => listed,
            new NodeTerms(options.Node, disk, _voters), Ids, options.Timing, time, Seeds(seed),
            () => _voters.HasVote)
        {
            Level = () => disk.Level,
        };
        Store = new(Cluster, Replica, _links);
        SystemKeys = new(Cluster, Store.Quorum);
        Watches = new(Replica, Store, Cluster, () => _voters.Voting, log);
        _background = new(options, Replica, _voters, _links, Cluster, Store, Watches, _commits, log, _stop.Token);
        _health = new(options, disk, _voters, _links, Cluster, _commits, _background, machine);
        Local = new(_voters, Replica, Store, _health, _background, machine, new(options.Node, time, log));
        _server = machine.Server(Local, logs);
    }

    public OperationIdAllocator Ids { get; }

    public Replica Replica { get; }

    public ClusterContext Cluster { get; }

    public NodeStore Store { get; }

    public SystemKeys SystemKeys { get; }

    public WatchHub Watches { get; }

    public IPeerMessages Messages => Store.Messages;

    /// <summary>The cluster whose store this is (rule R34); null until it is formed.</summary>
    public Guid? ClusterId => _voters.Configuration?.ClusterId;

    /// <summary>
    /// Whether this node serves reads and writes: it has a vote, and so do enough reachable nodes for a majority. While
    /// it is stopping or its disk hangs, clients are to use other nodes.
    /// </summary>
    public bool IsReady => _health.IsReady;

    /// <summary>
    /// The nodes that must not own keys at present, because they are stopping or their disks hang.
    /// </summary>
    public NodeSet Yielding => _health.Yielding;

    /// <summary>Why this disk has no vote; null while it has one, or has not met the others yet.</summary>
    public string? NoVoteReason => _voters.NoVoteReason;

    /// <summary>The status as known to the replica, without the silo's.</summary>
    public ClusterStatus Status => _health.Status;

    /// <summary>What answers the peers.</summary>
    internal LocalNode Local { get; }

    internal SeenDisks Seen => _voters.Seen;

    /// <inheritdoc cref="PeerLink.HasLeft"/>
    public bool HasLeft(NodeId peer) => _links.Any(link => link.Node == peer && link.HasLeft);

    /// <summary>Measures the node from now on. Without this call nothing is measured.</summary>
    /// <param name="view">The status that the node reports.</param>
    public void AddMetrics(IMeterFactory meters, IClusterView view)
    {
        var meter = meters.Create(NodeMetrics.MeterName);
        var commits = new CommitMetrics(meter);
        (Store.Metrics, _commits.Metrics) = (new(meter, Cluster.Time), commits);
        NodeMetrics.Observe(meter, Cluster, Replica, Watches, _links);
        if (Replica.Store is RocksStore store)
        {
            store.Synced = commits.Synced;
            NodeMetrics.Observe(meter, store, () => _background.Scrubber?.Tombstones);
        }
        _ = new StatusMetrics(meter, view, Cluster.Time);
    }

    /// <exception cref="StartException">The node cannot listen on the peer port.</exception>
    public async Task StartAsync()
    {
        await _server.StartAsync();
        foreach (var link in _links) link.Start();
        _running = _background.RunAsync(() => _health.HasMajority);
        _voters.Start();
    }

    /// <summary>
    /// Starts to replace the disk of a node by the empty one that it was started with (rule R43). The coordinator
    /// decides; this node asks it.
    /// </summary>
    /// <param name="patience">How long the coordinator is asked again if the connection to it breaks.</param>
    /// <returns>Why not; null when it has started.</returns>
    public async Task<string?> ReplaceAsync(NodeId node, TimeSpan patience = default)
    {
        if (_voters.Known is not { } known) return $"{_options.Node} belongs to no cluster yet.";
        var coordinator = Reconfiguration.Coordinator(known, node);
        if (coordinator == _options.Node) return await _voters.ReplaceAsync(node);
        var link = _links.First(link => link.Node == coordinator);
        for (var since = Cluster.Time.GetTimestamp(); ; await Task.Delay(RetryPause, Cluster.Time))
        {
            var answer = await link.AskAsync(new PeerRequest.Reconfigure(node, Guid.Empty));
            // A new configuration closes the connections between the nodes, perhaps before the answer has arrived.
            if (_voters.Known?.DiskOf(node) != known.DiskOf(node)) return null;
            if (answer is PeerReply.Reconfigured { Refusal: var refusal }) return refusal;
            if (Cluster.Time.GetElapsedTime(since) >= patience)
                return $"{coordinator}, which decides about the replacement of {node}, does not answer.";
        }
    }

    /// <summary>Begins to compare all replicas (rules R53 to R55); <see cref="Status"/> shows how far it is.</summary>
    /// <returns>Why not; null when a comparison is in progress.</returns>
    public string? Verify(long bytesPerSecond) => _background.Verifier.Begin(bytesPerSecond);

    /// <summary>
    /// Called before the node stops: it is no longer ready, and its peers own its keys. It still serves.
    /// </summary>
    /// <returns>Completes when all reachable peers know, or after the timeout of a round.</returns>
    public Task PrepareToStopAsync() => _health.AnnounceStopAsync(_stop.Token);

    public async ValueTask DisposeAsync()
    {
        await Watches.EndAsync();
        await _stop.CancelAsync();
        foreach (var link in _links) await link.DisposeAsync(); // ends the waits for answers
        await _running;
        await _background.Verifier.Running;
        await _server.DisposeAsync();
        await _background.StoreSeenAsync();
        Replica.Dispose();
        Watches.Dispose();
        _stop.Dispose();
    }

    private static Func<int> Seeds(int seed)
    {
        var (gate, random) = (new Lock(), new Random(seed));
        return () =>
        {
            lock (gate) return random.Next();
        };
    }

    private sealed class NodeTerms(NodeId node, IAcceptorStore disk, Voters voters) : ITermSource
    {
        private readonly TermAllocator _terms = new(node, () => voters.BallotBoot);

        public long Epoch => disk.State.Epoch;

        public Quorum Quorum => voters.Quorum;

        public Ballot NewTerm() => _terms.NewTerm();

        public void Observe(Ballot ballot) => _terms.Observe(ballot);
    }
}
