using System.Net;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Orleans.Configuration;
using Orleans.TestingHost;
using OrleansKv.Grains;
using OrleansKv.Grains.Placement;
using OrleansKv.Hosting.Network;
using OrleansKv.TestingHost.Faults;

namespace OrleansKv.TestingHost.Nodes;

/// <summary>Runs the nodes' silos in Orleans' TestCluster. Not thread-safe.</summary>
internal sealed class TestSilos(ILoggerFactory logs) : IStoreSilos, IAsyncDisposable
{
    private readonly MemoryMembership _table = new();
    private readonly List<SiloAddress> _ended = [];
    private readonly TestCluster _cluster = NewCluster();

    /// <summary>A callback that customizes each silo after its default configuration.</summary>
    public Action<TestNode, ISiloBuilder>? Configure { get; set; }

    int IStoreSilos.Version => 0;

    /// <summary>Always true, because the test's membership table has only the silos of this store.</summary>
    bool IStoreSilos.Contains(NodeId node, SiloAddress silo) => true;

    /// <summary>Reserves ports against other test clusters, also in other processes, until this one ends.</summary>
    /// <returns>The first of them.</returns>
    public int ReservePorts(int count) => _cluster.PortAllocator.AllocateConsecutivePortPairs(count).Item1;

    public async Task StartAsync(TestNode node)
    {
        _cluster.CreateSiloAsync = async (_, configuration) => node.Silo = await InProcessSiloHandle.CreateAsync(
            $"{node.Id}", configuration,
            // In the Development environment, Orleans would demand serializers for the application's grains.
            host => host.UseEnvironment(Environments.Production).UseOrleans(silo => Build(silo, node)));
        await Waits.ForAsync($"the silo of {node.Id} to start", _cluster.StartAdditionalSiloAsync());
    }

    public async Task EndAsync(TestNode node, bool isOrderly)
    {
        if (node.Silo is not { } silo) return;
        node.Silo = null;
        _ended.Add(silo.SiloAddress);
        await Waits.ForAsync(
            $"the silo of {node.Id} to end", isOrderly ? _cluster.StopSiloAsync(silo) : _cluster.KillSiloAsync(silo));
    }

    /// <summary>
    /// Declares the stopped and killed silos dead, and waits until the given nodes have read the new membership table.
    /// </summary>
    public async Task UpdateMembershipAsync(IEnumerable<TestNode> nodes)
    {
        foreach (var silo in _ended) await _table.DeclareDeadAsync(silo);
        _ended.Clear();
        var version = new MembershipVersion((await _table.ReadAll()).Version.Version);
        foreach (var node in nodes)
            if (node.Membership is { } view)
                await Waits.ForAsync($"{node.Id} to read the membership", view.Refresh(version).AsTask());
    }

    public ValueTask DisposeAsync() => _cluster.DisposeAsync();

    private static TestCluster NewCluster()
    {
        var builder = new TestClusterBuilder(initialSilosCount: 0);
        builder.Options.ClusterId = builder.Options.ServiceId = ClusterName.Default;
        builder.Options.UseTestClusterMembership = false;
        builder.Options.ConfigureFileLogging = false;
        builder.Options.SiloBuilderConfiguratorTypes.Clear(); // another grain directory than a node has
        return builder.Build();
    }

    private void Build(ISiloBuilder silo, TestNode node)
    {
        silo.Services.AddSingleton(logs).AddSingleton<IHostLifetime, NullLifetime>();
        silo.Services.AddSingleton<IMembershipTable>(_table);
        silo.Services.PostConfigure<SiloOptions>(o => o.SiloName = $"{node.Id}");
        silo.Services.PostConfigure<EndpointOptions>(o =>
        {
            o.SiloPort = IPEndPoint.Parse(node.Address.Silo!).Port;
            o.GatewayPort = IPEndPoint.Parse(node.Address.Gateway!).Port;
        });
        silo.AddOrleansKvGrains(node.Host, node.Engine, node.View, this);
        var faults = new GatewayFaults(node.Faults);
        silo.AddIncomingGrainCallFilter(faults);
        silo.Services.AddSingleton<ISharedChangeFilter>(faults);
        Configure?.Invoke(node, silo);
    }
}
