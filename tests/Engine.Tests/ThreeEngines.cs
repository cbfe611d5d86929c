using Microsoft.Extensions.Logging.Abstractions;
using OrleansKv.Hosting;
using OrleansKv.Replication;
using OrleansKv.Storage;

namespace OrleansKv.Engine.Tests;

/// <summary>Three real replicas, each with its engine.</summary>
public abstract class ThreeEngines : IAsyncLifetime
{
    private protected static Caller Anyone =>
        new(Grant.Everything("the test"), FrontEndRules.Default) { Arrival = Arrival.Now(TimeProvider.System) };

    private readonly TempFolder _folder = new();
    private readonly List<ReplicaHost> _hosts = [];
    private readonly Dictionary<NodeId, NodeAddress> _addresses = Enumerable.Range(1, 3).ToDictionary(
        number => new NodeId((byte)number), _ => new NodeAddress(FreePorts.NextAddress(), FreePorts.NextAddress()));

    private protected StoreEngine[] Engines { get; private set; } = [];

    protected virtual bool HasTokens => false;

    public virtual async Task InitializeAsync()
    {
        foreach (var id in _addresses.Keys)
        {
            _hosts.Add(NodeEnvironment.NewReplica(
                new(id, _folder[$"{id}"], _addresses, Patient.Timing), RocksStore.Open(_folder[$"{id}"], id),
                NullLoggerFactory.Instance, TimeProvider.System, e => Environment.FailFast("A replica failed.", e)));
            await _hosts[^1].StartAsync();
        }
        Engines = [.. _hosts.Select(host => NodeEnvironment.NewEngine(host, new(), hasTokens: HasTokens))];
        await Poll.UntilAsync(
            "a cluster forms", () => _hosts.All(h => h.IsReady));
    }

    public async Task DisposeAsync()
    {
        await StopAsync();
        _folder.Dispose();
    }

    /// <summary>Stops all nodes. <see cref="InitializeAsync"/> starts them again on their disks.</summary>
    protected virtual async Task StopAsync()
    {
        foreach (var engine in Engines) engine.Dispose();
        await Task.WhenAll(_hosts.Select(host => host.DisposeAsync().AsTask()));
        _hosts.Clear();
    }
}
