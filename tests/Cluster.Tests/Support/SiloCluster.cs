using System.Collections.Concurrent;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Orleans.Configuration;
using OrleansKv.Consensus;
using OrleansKv.Grains;
using OrleansKv.Grains.Placement;
using OrleansKv.Hosting.Options;
using OrleansKv.Replication.Proposing;
using OrleansKv.Silo;
using OrleansKv.Storage;
using OrleansKv.TestingHost;
using OrleansKv.TestingHost.Nodes;
using OrleansKv.TestKit.Memory;
using OrleansKv.TestKit.Stores;

namespace OrleansKv.Cluster.Tests.Support;

/// <summary>
/// The test cluster of the users, with a view inside its nodes. Shared by the tests; each finds all nodes running.
/// </summary>
public sealed class SiloCluster : IAsyncLifetime
{
    /// <summary>The limit of active grains with the smallest cache, in which every test meets evicted ones.</summary>
    public const int MostActive =
        (DiskOptions.SmallestCache << 20) / StoreOptions.ShareOfActiveKeys / ProposerCache.EntryBytes;

    private readonly NodeGroup _group;
    private OrleansKvTestCluster? _store;

    public SiloCluster()
    {
        _group = new(new LoggerFactory([Log]), SiloNode.NewAddresses());
        Nodes = [.. _group.Nodes.Select(node => new SiloNode(node))];
        _group.Silos.Configure = (node, silo) => Configure(silo, Nodes.Single(n => n.Id == node.Id));
    }

    public OrleansKvTestCluster Store => _store!;

    internal IReadOnlyList<SiloNode> Nodes { get; }

    internal IReadOnlyList<SiloNode> Running => [.. Nodes.Where(n => n.Silo is not null)];

    public IGrainFactory Client => Store.Grains;

    /// <summary>The log of all silos.</summary>
    public NodeLog Log { get; } = new();

    /// <summary>For each change, the node whose grain was first asked to propose it.</summary>
    internal ConcurrentDictionary<OperationId, NodeId> Proposers { get; } = [];

    /// <summary>For each key, the node whose store grain was last called to change it.</summary>
    internal ConcurrentDictionary<string, NodeId> Gateways { get; } = [];

    private NodeId[] Ids => [.. Nodes.Select(n => n.Id)];

    internal SiloNode Owner(string key) => Nodes.Single(n => n.Id == Rendezvous.Owner(key, Ids));

    /// <summary>A key that no other test uses, owned by a node when all are there.</summary>
    internal string NewKey(NodeId? owner = null)
    {
        while (true)
        {
            var key = $"key-{Guid.NewGuid():N}";
            if (owner is null || Owner(key).Id == owner) return key;
        }
    }

    public async Task InitializeAsync() => _store = await OrleansKvTestCluster.StartAsync(_group);

    public async Task DisposeAsync() => await Store.DisposeAsync();

    /// <summary>Undoes the faults of an earlier test.</summary>
    public async Task MakeWholeAsync()
    {
        foreach (var node in Running) node.View.Hide();
        // Together: one replica would wait for another that is down.
        foreach (var node in Nodes.Where(node => !node.HasReplica)) await node.StartReplicaAsync();
        foreach (var node in Nodes.Where(node => node.Silo is null)) await _group.Silos.StartAsync(node.Inner);
        foreach (var node in Store.Nodes) await node.HealAsync();
    }

    /// <summary>Waits until every running replica gives the keys to these nodes.</summary>
    internal Task AgreeOnOwnersAsync(params NodeId[] owners) => Poll.UntilAsync(
        $"all take {string.Join(',', owners)} for the owners",
        () => Nodes.Where(n => n.HasReplica).All(n => n.Host.Owners.Eligible == NodeSet.Of(owners)));

    /// <summary>Kills the whole node, silo and replica, without a handover.</summary>
    internal Task KillAsync(SiloNode node) => Store.Nodes[node.Id.Number - 1].KillAsync();

    /// <summary>Kills only the silo: the replica keeps answering, so only Orleans can notice.</summary>
    internal Task KillSiloAsync(SiloNode node) => _group.Silos.EndAsync(node.Inner, isOrderly: false);

    /// <summary>Waits until every running replica holds the last write of these keys.</summary>
    public Task ReplicatedAsync(params IEnumerable<string> keys) =>
        Convergence.WaitAsync([.. Running.Select(node => node.Host.Replica.Store)], keys);

    /// <summary>
    /// Lets each silo earn ten activations, since an earlier test may have used up its budget. Only time refills that.
    /// </summary>
    public static Task RefillActivationsAsync() => Task.Delay(100);

    /// <summary>Where a key's grain is active now, over all silos.</summary>
    internal async Task<IReadOnlyList<SiloNode>> ActivationsAsync(string key)
    {
        var grains = Running[0].Grains;
        var id = grains.GetGrain<IKeyGrain>(key).GetGrainId();
        var all = await grains.GetGrain<IManagementGrain>(0).GetDetailedGrainStatistics();
        var silos = all.Where(s => s.GrainId == id).Select(s => s.SiloAddress);
        return [.. silos.Select(silo => Running.Single(n => n.Silo!.SiloAddress.Equals(silo)))];
    }

    private void Configure(ISiloBuilder silo, SiloNode node)
    {
        silo.Configure<ClusterMembershipOptions>(SiloFactory.DetectFailures);
        silo.Services.AddSingleton<TimeProvider>(node.Clock);
        silo.AddIncomingGrainCallFilter(call =>
        {
            if (call.Request.GetArgumentCount() == 1
                && call.Request.GetArgument(0) is Local<ProposerCall> { Value.Change: { } change })
                Proposers.TryAdd(change.Id, node.Id);
            if (call is { Grain: IStoreGrain, MethodName: nameof(IStoreGrain.ChangeAsync) }
                && call.Request.GetArgument(0) is string key)
                Gateways[key] = node.Id;
            if (call.Request.GetArgumentCount() > 0 && call.Request.GetArgument(0) is SharedChange[] shared)
                foreach (var one in shared)
                    Gateways[one.Key] = node.Id;
            if (call.Request.GetArgumentCount() > 0 && call.Request.GetArgument(0) is TransactionCall transaction)
                foreach (var step in transaction.Then.Where(one => one.Change is not null))
                    Gateways[step.Key] = node.Id;
            return call.Invoke();
        });
        silo.Services.AddSingleton<PartialView>();
        silo.Services.AddSingleton(services =>
            new ActiveNodes(
                services.GetRequiredService<PartialView>(), node.Id, services.GetRequiredService<ILocalSiloDetails>(),
                _group.Silos));
    }
}

/// <summary>
/// The silos of the tests that stop none: a client is slow to notice that one is back.
/// </summary>
[CollectionDefinition(Name)]
public sealed class SiloCollection : ICollectionFixture<SiloCluster>
{
    public const string Name = "three silos";
}

/// <summary>A test on shared silos, all of which run.</summary>
public abstract class SiloTest(SiloCluster cluster) : IAsyncLifetime
{
    protected SiloCluster Cluster => cluster;

    public Task InitializeAsync() => cluster.MakeWholeAsync();

    public Task DisposeAsync() => Task.CompletedTask;
}
