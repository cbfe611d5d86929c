using Microsoft.Data.Sqlite;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging.Abstractions;
using Orleans.Serialization;
using OrleansKv.Cluster.Tests.Support;
using OrleansKv.Grains;
using OrleansKv.Hosting.Options;
using OrleansKv.Replication.Proposing;
using OrleansKv.Silo;
using OrleansKv.Silo.Membership;

namespace OrleansKv.Cluster.Tests.Silos;

/// <summary>
/// Two stores whose silos form one Orleans cluster, as if nothing guarded the membership table: what one acknowledges
/// is in it, and not in the other.
/// </summary>
[Tier(2)]
public sealed class TwoStoresTests : IAsyncLifetime
{
    private readonly TempFolder _folder = new();
    private readonly Store[] _stores;

    public TwoStoresTests() => _stores = [new(_folder["1"]), new(_folder["2"])];

    public async Task InitializeAsync()
    {
        var membership = new MembershipOptions(MembershipSchema.Sqlite, $"Data Source={_folder["membership.db"]}");
        await Task.WhenAll(_stores.Select(store => store.StartReplicasAsync()));
        foreach (var store in _stores) await store.StartSilosAsync(membership);
        await SeeAsync(4);
    }

    public async Task DisposeAsync()
    {
        foreach (var store in _stores) await store.StopAsync();
        SqliteConnection.ClearAllPools();
        _folder.Dispose();
    }

    [Fact]
    public async Task What_a_store_acknowledges_is_in_it_and_not_in_the_other()
    {
        await WriteAndCountAsync("whole");
        // The keys of the lost silo belong to the silo that is left, and not to the one of its name.
        await _stores[0].StopSiloAsync();
        await SeeAsync(3);
        await WriteAndCountAsync("after a loss");
    }

    [Fact]
    public void A_call_of_a_node_that_reaches_another_silo_carries_nothing()
    {
        using var services = new ServiceCollection().AddSerializer().BuildServiceProvider();
        var wire = services.GetRequiredService<Serializer>();
        var call = new Local<ProposerCall>(new(Change.Set(StoreText.NewId(), StoreText.Of("v")), default));
        Assert.Null(wire.Deserialize<Local<ProposerCall>>(wire.SerializeToArray(call)).Value);
    }

    /// <summary>Through each node of each store, and in each way: as HTTP does, and as Orleans clients do.</summary>
    private async Task WriteAndCountAsync(string phase)
    {
        const int each = 20;
        for (var s = 0; s < _stores.Length; s++)
            for (var i = 0; i < each; i++)
            {
                var (store, name) = (_stores[s], $"{phase} {s} {i}");
                foreach (var node in store.Nodes)
                    Assert.IsType<WriteResult.Committed>(await node.SetAsync($"{name} {node.Id} node", "v"));
                foreach (var (n, grains) in store.Grains.Index())
                {
                    await grains.GetStore().SetAsync($"{name} {n} store", "v");
                    await grains.GetGrain<IKeyGrain>($"{name} {n} key").SetAsync("v");
                }
            }
        for (var s = 0; s < _stores.Length; s++)
        {
            var keys = await _stores[s].KeysAsync(phase);
            Assert.All(keys, key => Assert.StartsWith($"{phase} {s} ", key, StringComparison.Ordinal));
            Assert.Equal(each * (_stores[s].Nodes.Count + (2 * _stores[s].Grains.Count)), keys.Count);
        }
    }

    private Task SeeAsync(int silos) => Poll.UntilAsync(
        $"each silo sees {silos}",
        () => _stores.SelectMany(store => store.Silos).All(silo =>
            silo.GetRequiredService<IClusterMembershipService>().CurrentSnapshot.Members.Values
                .Count(member => member.Status == SiloStatus.Active) == silos));

    /// <summary>The nodes A and B.</summary>
    private sealed class Store
    {
        private readonly Dictionary<NodeId, NodeAddress> _addresses =
            SiloNode.NewAddresses().Where(node => node.Key.Number < 3).ToDictionary();

        private readonly List<IHost> _silos = [];

        public Store(string folder) => Nodes =
            [.. _addresses.Keys.Order().Select(id => new SiloNode(id, _addresses, Path.Combine(folder, $"{id}")))];

        public IReadOnlyList<SiloNode> Nodes { get; }

        public IEnumerable<IServiceProvider> Silos => _silos.Select(silo => silo.Services);

        /// <summary>What Orleans clients use, at each silo.</summary>
        public IReadOnlyList<IGrainFactory> Grains =>
            [.. Silos.Select(silo => silo.GetRequiredService<IGrainFactory>())];

        public async Task StartReplicasAsync()
        {
            foreach (var node in Nodes) await node.StartReplicaAsync();
            await Poll.UntilAsync("the replicas form a cluster", () => Nodes.All(node => node.Host.IsReady));
        }

        public async Task StartSilosAsync(MembershipOptions membership)
        {
            foreach (var node in Nodes)
            {
                var options = new NodeOptions(node.Id, "", _addresses, new());
                var settings = SiloSettings.Of(options, membership);
                var silo = await SiloFactory.BuildAsync(
                    settings, await settings.ResolveAsync(CancellationToken.None), node.Host, node.Engine,
                    new StoreSilos(options, TimeProvider.System), node, NullLoggerFactory.Instance,
                    new SiloFatalErrorHandler(new()));
                await silo.StartAsync();
                _silos.Add(silo);
            }
        }

        /// <summary>Stops the one of B; its replica is left.</summary>
        public async Task StopSiloAsync()
        {
            var silo = _silos[^1];
            _silos.Remove(silo);
            await silo.StopAsync();
            await ((IAsyncDisposable)silo).DisposeAsync();
        }

        public async Task<IReadOnlyList<string>> KeysAsync(string prefix)
        {
            var page = await Nodes[0].Store.ListAsync(new(prefix, null, Limits.PageKeys), CancellationToken.None);
            Assert.Null(page.Error);
            return [.. page.Keys.Select(key => key.Key.Text)];
        }

        public async Task StopAsync()
        {
            while (_silos.Count > 0) await StopSiloAsync();
            foreach (var node in Nodes) await node.StopReplicaAsync();
        }
    }
}
