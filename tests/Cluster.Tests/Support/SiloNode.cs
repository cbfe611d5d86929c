using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging.Abstractions;
using Orleans.TestingHost;
using OrleansKv.Engine;
using OrleansKv.Grains.Placement;
using OrleansKv.Replication;
using OrleansKv.TestingHost.Nodes;

namespace OrleansKv.Cluster.Tests.Support;

/// <summary>The inside of a node of the test cluster.</summary>
internal sealed class SiloNode : IClusterView
{
    /// <summary>A node without a silo, outside a test cluster.</summary>
    public SiloNode(NodeId id, IReadOnlyDictionary<NodeId, NodeAddress> nodes, string folder)
        : this(new(id, nodes, folder, NullLoggerFactory.Instance))
    {
    }

    internal SiloNode(TestNode node)
    {
        Inner = node;
        node.Time = Steady;
        node.Timing = Patient.Timing;
    }

    public NodeId Id => Inner.Id;

    internal TestNode Inner { get; }

    /// <summary>Null while it is down.</summary>
    internal InProcessSiloHandle? Silo => Inner.Silo;

    /// <summary>What the silo takes for the time of day.</summary>
    internal SetClock Clock { get; } = new();

    /// <summary>By which its replica measures time.</summary>
    internal PauseClock Steady { get; } = new();

    internal PartialView View => Service<PartialView>();

    public ReplicaHost Host => Inner.Host;

    public bool HasReplica => Inner.HasReplica;

    public StoreEngine Engine => Inner.Engine;

    /// <summary>The store as this node's engine would use it.</summary>
    public IKeyValueStore Store => Host.Store;

    public ClusterStatus Status => Inner.View.Status;

    /// <summary>Calls from inside the silo: no gateway is between.</summary>
    public IGrainFactory Grains => Service<IGrainFactory>();

    public ActiveNodes ActiveNodes => Service<ActiveNodes>();

    /// <summary>
    /// Rows this replica's disk has written: one for each accept, however many changes it carries.
    /// </summary>
    public long RowsWritten => Host.Replica.Store.LastChange;

    /// <summary>Addresses for the nodes A, B, C.</summary>
    public static IReadOnlyDictionary<NodeId, NodeAddress> NewAddresses() =>
        Enumerable.Range(1, 3).ToDictionary(number => new NodeId((byte)number), _ => new NodeAddress(
            FreePorts.NextAddress(), FreePorts.NextAddress(), FreePorts.NextAddress(), FreePorts.NextAddress()));

    public Task StartReplicaAsync() => Inner.StartReplicaAsync();

    public Task StopReplicaAsync() => Inner.EndReplicaAsync();

    public NodeId OwnerOf(string key) => Host.Owners.OwnerOf(Key.From(key));

    public Task SeesAsync(params NodeId[] active) => Poll.UntilAsync(
        $"{Id} sees {string.Join(',', active)}", () => ActiveNodes.Silos.Keys.ToHashSet().SetEquals(active));

    private T Service<T>() where T : notnull => Silo is null
        ? throw new InvalidOperationException($"{Id} is down.")
        : Silo.ServiceProvider.GetRequiredService<T>();
}
