using Microsoft.Extensions.Logging.Abstractions;
using OrleansKv.Hosting;
using OrleansKv.Replication;
using OrleansKv.Storage;

namespace OrleansKv.Engine.Tests;

/// <summary>Three real replicas, each with its engine.</summary>
public abstract class ThreeEngines : IAsyncLifetime
{
    protected static readonly Caller Anyone = new(Grant.Everything("the test"), FrontEndRules.Default);

    private readonly TempFolder _folder = new();
    private readonly List<ReplicaHost> _hosts = [];

    protected StoreEngine[] Engines { get; private set; } = [];

    public async Task InitializeAsync()
    {
        var addresses = Enumerable.Range(1, 3).ToDictionary(
            number => new NodeId((byte)number), _ => new NodeAddress(FreePorts.NextAddress(), FreePorts.NextAddress()));
        foreach (var id in addresses.Keys)
        {
            _hosts.Add(NodeEnvironment.NewReplica(
                new(id, _folder[$"{id}"], addresses, Patient.Timing), RocksStore.Open(_folder[$"{id}"], id),
                NullLoggerFactory.Instance, TimeProvider.System, e => Environment.FailFast("A replica failed.", e)));
            await _hosts[^1].StartAsync();
        }
        Engines = [.. _hosts.Select(host => NodeEnvironment.NewEngine(host, new()))];
        await Poll.UntilAsync(
            "a cluster forms", () => _hosts.All(h => h.IsReady));
    }

    public async Task DisposeAsync()
    {
        foreach (var engine in Engines) engine.Dispose();
        await Task.WhenAll(_hosts.Select(host => host.DisposeAsync().AsTask()));
        _folder.Dispose();
    }
}
