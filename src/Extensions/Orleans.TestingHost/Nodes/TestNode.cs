using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Orleans.TestingHost;
using OrleansKv.Engine;
using OrleansKv.Grains;
using OrleansKv.Hosting;
using OrleansKv.Hosting.Options;
using OrleansKv.Replication;
using OrleansKv.Replication.Clocks;
using OrleansKv.Storage;
using OrleansKv.TestingHost.Faults;

namespace OrleansKv.TestingHost.Nodes;

/// <summary>One node through its restarts: its folder and ports, and while it runs, its replica and silo.</summary>
internal sealed class TestNode(
    NodeId id, IReadOnlyDictionary<NodeId, NodeAddress> nodes, string folder, ILoggerFactory logs)
{
    private volatile HostedNode? _running;
    private IClusterView? _view;
    private LifeClock? _clock;

    public NodeId Id => id;

    public NodeAddress Address => nodes[id];

    public PeerNetwork Network { get; init; } = new();

    public WriteFaults Faults { get; init; } = new();

    /// <summary>
    /// The node's timeouts. Those of operations can be long, because injected faults break connections. The suspicion
    /// timeout stays short, because a restarting node waits that long for a voter that is down.
    /// </summary>
    public ReplicationTiming Timing { get; set; } = new(Operation: 20_000, Round: 5000, Suspicion: 2000);

    public TimeProvider Time { get; set; } = Waits.Time;

    /// <summary>The node's silo; null while it is down.</summary>
    public InProcessSiloHandle? Silo
    {
        get;
        set
        {
            Membership = value?.ServiceProvider.GetRequiredService<IClusterMembershipService>();
            field = value;
        }
    }

    /// <summary>The silo's view of the membership; null while the silo is down.</summary>
    public IClusterMembershipService? Membership { get; private set; }

    /// <summary>What would have ended the process of a node, such as a failed disk; null if nothing has.</summary>
    public Exception? Failure { get; private set; }

    public bool HasReplica => _running is not null;

    public ReplicaHost Host => Running.Replica;

    public StoreEngine Engine => Running.Engine;

    public IClusterView View => _view ?? throw NotRunning();

    private HostedNode Running => _running ?? throw NotRunning();

    public async Task StartReplicaAsync()
    {
        Failure = null;
        _clock = new(Time, Faults.Clock);
        var timing = Timing with { IdlePing = Timing.Ping }; // peers learn of each other by pings
        var options = new NodeOptions(id, folder, nodes, timing, new(CacheMiB: DiskOptions.SmallestCache));
        var setup = new NodeSetup(options, logs, logs.CreateLogger("OrleansKv.Node"), _clock, e => Failure ??= e)
        {
            Hosts = new(nodes.Values.Select(node => node.Http), []),
            Machine = Network.Around(id, new NodeEnvironment(options)),
        };
        // Open the store directly, to skip the file with which a real node reserves disk space.
        var node = _running = await HostedNode.OpenAsync(
            setup, () => Task.FromResult<(IAcceptorStore, string?)>((RocksStore.Open(folder, id), null)));
        node.Http!.Builder.Services.AddSingleton<IStartupFilter>(new HttpFaults(Faults));
        var view = new SiloView(this, node, nodes);
        _view = view;
        await node.StartAsync(view, measure: () => { }, CancellationToken.None);
    }

    /// <summary>Begins a graceful stop: hands this node's keys to the others, and drains its HTTP server.</summary>
    public async Task PrepareToStopAsync()
    {
        await Host.PrepareToStopAsync();
        await Running.Http!.StopAsync();
    }

    /// <summary>Stops the replica: aborts its connections, and closes its disk.</summary>
    public async Task EndReplicaAsync()
    {
        if (Interlocked.Exchange(ref _running, null) is not { } node) return;
        await node.Http!.Services.GetRequiredService<IServer>().StopAsync(new CancellationToken(canceled: true));
        _clock!.Skip(Timing.Operation); // otherwise the replica would wait for repairs that can no longer succeed
        await Waits.ForAsync($"the replica of {id} to close", node.DisposeAsync().AsTask());
    }

    private InvalidOperationException NotRunning() => new($"The node {id} is not running: call RestartAsync first.");

    /// <summary>
    /// The clock of a test node from one start until it stops. It has its own timestamps, and shares the cluster's time
    /// of day.
    /// </summary>
    private sealed class LifeClock(TimeProvider time, ClusterClock cluster) : TimeProvider
    {
        private long _skipped;

        public override DateTimeOffset GetUtcNow() => base.GetUtcNow() + cluster.Lead;

        public override long GetTimestamp() => time.GetTimestamp() + Volatile.Read(ref _skipped);

        public void Skip(int milliseconds) => Interlocked.Add(ref _skipped, milliseconds * TimestampFrequency / 1000);
    }

    private sealed class SiloView(TestNode node, HostedNode hosted, IReadOnlyDictionary<NodeId, NodeAddress> nodes)
        : ReplicaView(hosted.Replica, hosted.Engine, hosted.Backups)
    {
        public override ClusterStatus Status =>
            base.Status.WithSilos(hosted.Replica, nodes, node.Membership?.CurrentSnapshot) with
            {
                Silo = node.Silo is null ? "down" : "up",
            };
    }
}
