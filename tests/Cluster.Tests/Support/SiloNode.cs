using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging.Abstractions;
using Orleans.TestingHost;
using OrleansKv.Engine;
using OrleansKv.Grains.Placement;
using OrleansKv.Hosting;
using OrleansKv.Hosting.Options;
using OrleansKv.Replication;
using OrleansKv.Storage;
using OrleansKv.TestKit.Memory;

namespace OrleansKv.Cluster.Tests.Support;

/// <summary>
/// One node in this process: a replica on its own disk and peer port, and the silo around it.
/// </summary>
public sealed class SiloNode(
    NodeId id, IReadOnlyDictionary<NodeId, NodeAddress> nodes, string folder, NodeLog? log = null) : IClusterView
{
    private RocksStore? _disk;
    private ReplicaHost? _host;
    private StoreEngine? _engine;

    public NodeId Id => id;

    /// <summary>Null while it is down.</summary>
    internal InProcessSiloHandle? Silo { get; set; }

    /// <summary>What the silo takes for the time of day.</summary>
    internal SetClock Clock { get; } = new();

    /// <summary>By which its replica measures time.</summary>
    internal PauseClock Steady { get; } = new();

    internal PartialView View => Service<PartialView>();

    public ReplicaHost Host => _host ?? throw new InvalidOperationException($"{id} is down.");

    public bool HasReplica => _host is not null;

    public StoreEngine Engine => _engine ?? throw new InvalidOperationException($"{id} has not started.");

    /// <summary>The store as this node's engine would use it.</summary>
    public IKeyValueStore Store => Host.Store;

    public ClusterStatus Status => Host.Status with { Silo = Silo is null ? "down" : "up" };

    /// <summary>Calls from inside the silo: no gateway is between.</summary>
    public IGrainFactory Grains => Service<IGrainFactory>();

    public ActiveNodes ActiveNodes => Service<ActiveNodes>();

    /// <summary>
    /// Rows this replica's disk has written: one for each accept, however many changes it carries.
    /// </summary>
    public long RowsWritten => _disk!.LastChange;

    /// <summary>Addresses for the nodes A, B, C.</summary>
    public static IReadOnlyDictionary<NodeId, NodeAddress> NewAddresses() =>
        Enumerable.Range(1, 3).ToDictionary(number => new NodeId((byte)number), _ => new NodeAddress(
            FreePorts.NextAddress(), FreePorts.NextAddress(), FreePorts.NextAddress(), FreePorts.NextAddress()));

    public async Task StartReplicaAsync()
    {
        _disk = RocksStore.Open(folder, id);
        var options = new NodeOptions(id, folder, nodes, Patient.Timing, new(CacheMiB: DiskOptions.SmallestCache));
        _host = NodeEnvironment.NewReplica(options, _disk, NullLoggerFactory.Instance, Steady, OnFatal);
        _engine = NodeEnvironment.NewEngine(_host, new(), log?.CreateLogger(AuditLog.Category));
        await _host.StartAsync();
    }

    public async Task StopReplicaAsync()
    {
        var host = Interlocked.Exchange(ref _host, null);
        if (host is not null) await host.DisposeAsync();
    }

    public NodeId OwnerOf(string key) => Host.Owners.OwnerOf(Key.From(key));

    public Task SeesAsync(params NodeId[] active) => Poll.UntilAsync(
        $"{id} sees {string.Join(',', active)}", () => ActiveNodes.Silos.Keys.ToHashSet().SetEquals(active));

    private T Service<T>() where T : notnull => Silo is null
        ? throw new InvalidOperationException($"{id} is down.")
        : Silo.ServiceProvider.GetRequiredService<T>();

    private static void OnFatal(Exception e) => Environment.FailFast("A replica failed.", e);
}
