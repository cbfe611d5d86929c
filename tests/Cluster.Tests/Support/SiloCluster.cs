using System.Collections.Concurrent;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Orleans.Configuration;
using Orleans.Hosting;
using Orleans.Runtime;
using Orleans.TestingHost;
using OrleansKv.Client;
using OrleansKv.Consensus;
using OrleansKv.Grains;
using OrleansKv.Grains.Placement;
using OrleansKv.Hosting.Options;
using OrleansKv.Replication.Operations;
using OrleansKv.Silo;
using OrleansKv.Silo.Membership;
using OrleansKv.Storage;
using OrleansKv.TestKit.Memory;
using OrleansKv.TestKit.Stores;

namespace OrleansKv.Cluster.Tests.Support;

/// <summary>
/// Three silos and a client in this process: real sockets between them, a membership table in SQLite, and
/// around each silo a replica of its own. Shared by the tests; each finds all nodes running.
/// </summary>
public sealed class SiloCluster : IAsyncLifetime
{
    /// <summary>The limit of active grains with the smallest cache, in which every test meets evicted ones.</summary>
    public const int MostActive =
        (DiskOptions.SmallestCache << 20) / StoreOptions.ShareOfActiveKeys / ProposerCache.EntryBytes;

    private readonly TempFolder _folder = new();
    private readonly Lock _gate = new();
    private readonly HashSet<NodeId> _taken = [];
    private TestCluster? _silos;

    public SiloCluster()
    {
        var addresses = SiloNode.NewAddresses();
        Nodes = [.. addresses.Keys.Order().Select(id => new SiloNode(id, addresses, _folder[id.ToString()], Log))];
    }

    public IReadOnlyList<SiloNode> Nodes { get; }

    public IReadOnlyList<SiloNode> Running => [.. Nodes.Where(n => n.Silo is not null)];

    public IClusterClient Client => _silos!.Client;

    /// <summary>The log of all silos.</summary>
    public NodeLog Log { get; } = new();

    /// <summary>For each change, the node whose grain was first asked to propose it.</summary>
    public ConcurrentDictionary<OperationId, NodeId> Proposers { get; } = [];

    private NodeId[] Ids => [.. Nodes.Select(n => n.Id)];

    private MembershipOptions Membership =>
        new(MembershipSchema.Sqlite, $"Data Source={_folder["membership.db"]}");

    public SiloNode Owner(string key) => Nodes.Single(n => n.Id == Rendezvous.Owner(key, Ids));

    /// <summary>A key that no other test uses, owned by a node when all are there.</summary>
    public string NewKey(NodeId? owner = null)
    {
        while (true)
        {
            var key = $"key-{Guid.NewGuid():N}";
            if (owner is null || Owner(key).Id == owner) return key;
        }
    }

    public async Task InitializeAsync()
    {
        await MembershipSchema.EnsureAsync(Membership);
        foreach (var node in Nodes) await node.StartReplicaAsync();
        await Poll.UntilAsync("the replicas form a cluster", () => Nodes.All(n => n.Host.IsReady));
        var builder = new TestClusterBuilder(3) { CreateSiloAsync = CreateAsync };
        builder.Options.UseTestClusterMembership = false;
        builder.Options.ConfigureFileLogging = false;
        builder.Options.ConnectionTransport = ConnectionTransportType.TcpSocket;
        builder.Properties["Orleans:Messaging:ResponseTimeout"] = "00:00:05";
        builder.Properties["Orleans:Gateway:GatewayListRefreshPeriod"] = "00:00:01";
        builder.Properties["Orleans:Clustering:ProviderType"] = "AdoNet";
        builder.Properties["Orleans:Clustering:Invariant"] = Membership.Invariant;
        builder.Properties["Orleans:Clustering:ConnectionString"] = Membership.ConnectionString;
        builder.AddClientBuilderConfigurator<WithRetries>();
        _silos = builder.Build();
        await _silos.DeployAsync();
    }

    public async Task DisposeAsync()
    {
        await _silos!.DisposeAsync();
        foreach (var node in Nodes) await node.StopReplicaAsync();
        _folder.Dispose();
    }

    /// <summary>Restarts the nodes that an earlier test stopped, and waits until all nodes see each other.</summary>
    public async Task MakeWholeAsync()
    {
        foreach (var node in Nodes)
        {
            if (node.Silo is null) await RestartAsync(node);
            node.View.Hide();
        }
        foreach (var node in Nodes) await node.SeesAsync(Ids);
        await Poll.UntilAsync("the replicas reach each other", () => Nodes.All(IsConnected));
        await Poll.UntilAsync("the level is raised", () =>
            Nodes.All(n => n.Status.FeatureLevel == FeatureLevel.Latest));
        await AgreeOnOwnersAsync(Ids);
    }

    /// <summary>Waits until every running replica gives the keys to these nodes.</summary>
    public Task AgreeOnOwnersAsync(params NodeId[] owners) => Poll.UntilAsync(
        $"all take {string.Join(',', owners)} for the owners",
        () => Nodes.Where(n => n.HasReplica).All(n => n.Host.Owners.Eligible == NodeSet.Of(owners)));

    /// <summary>Kills the whole node, silo and replica, without a handover.</summary>
    public Task KillAsync(SiloNode node) => Task.WhenAll(node.StopReplicaAsync(), KillSiloAsync(node));

    /// <summary>Kills only the silo: the replica keeps answering, so only Orleans can notice.</summary>
    public async Task KillSiloAsync(SiloNode node)
    {
        var silo = node.Silo!;
        node.Silo = null;
        await _silos!.KillSiloAsync(silo);
        lock (_gate) _taken.Remove(node.Id);
    }

    /// <summary>Starts the node again on the disk it had.</summary>
    public async Task RestartAsync(SiloNode node)
    {
        if (!node.HasReplica) await node.StartReplicaAsync();
        await _silos!.StartAdditionalSiloAsync(startAdditionalSiloOnNewPort: true);
    }

    /// <summary>Waits until every running replica holds the last write of these keys.</summary>
    public Task ReplicatedAsync(params IEnumerable<string> keys) =>
        Convergence.WaitAsync([.. Running.Select(node => node.Host.Replica.Store)], keys);

    /// <summary>Where a key's grain is active now, over all silos.</summary>
    public async Task<IReadOnlyList<SiloNode>> ActivationsAsync(string key)
    {
        var grains = Running[0].Grains;
        var id = grains.GetGrain<IKeyGrain>(key).GetGrainId();
        var all = await grains.GetGrain<IManagementGrain>(0).GetDetailedGrainStatistics();
        var silos = all.Where(s => s.GrainId == id).Select(s => s.SiloAddress);
        return [.. silos.Select(silo => Running.Single(n => n.Silo!.SiloAddress.Equals(silo)))];
    }

    /// <summary>Until a node knows that a restarted peer votes, it writes that peer's keys without a grain.</summary>
    private static bool IsConnected(SiloNode node) => node.Host.Cluster.Replicas.Links.All(link => link.IsVoting);

    /// <summary>A silo is made around the first node that has none.</summary>
    private async Task<SiloHandle> CreateAsync(string name, IConfiguration configuration)
    {
        SiloNode node;
        lock (_gate)
        {
            node = Nodes.First(n => !_taken.Contains(n.Id));
            _taken.Add(node.Id);
        }
        return node.Silo = await InProcessSiloHandle.CreateAsync(
            node.Id.ToString(), configuration, host => host.UseOrleans((_, silo) => Configure(silo, node)));
    }

    private void Configure(ISiloBuilder silo, SiloNode node)
    {
        silo.Services.PostConfigure<SiloOptions>(o => o.SiloName = node.Id.ToString());
        silo.Configure<ClusterMembershipOptions>(SiloFactory.DetectFailures);
        silo.ConfigureLogging(logging => logging.AddProvider(Log));
        silo.Services.AddSingleton<TimeProvider>(node.Clock);
        silo.AddOrleansKvGrains(node.Host, node.Engine, node, EverySilo.Instance);
        silo.AddIncomingGrainCallFilter(call =>
        {
            if (call.Request.GetArgumentCount() == 1
                && call.Request.GetArgument(0) is Local<ProposerCall> { Value.Change: { } change })
                Proposers.TryAdd(change.Id, node.Id);
            return call.Invoke();
        });
        silo.Services.AddSingleton<PartialView>();
        silo.Services.AddSingleton(services =>
            new ActiveNodes(
                services.GetRequiredService<PartialView>(), node.Id, services.GetRequiredService<ILocalSiloDetails>(),
                EverySilo.Instance));
    }

    private sealed class WithRetries : IClientBuilderConfigurator
    {
        public void Configure(IConfiguration configuration, IClientBuilder clientBuilder) =>
            GrainRetries.AddTo(clientBuilder.Services);
    }

    /// <summary>No other store has silos in the table of the tests.</summary>
    private sealed class EverySilo : IStoreSilos
    {
        public static readonly EverySilo Instance = new();

        public int Version => 0;

        public bool Contains(NodeId node, SiloAddress silo) => true;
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
