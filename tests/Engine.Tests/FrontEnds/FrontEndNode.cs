using System.Net;
using System.Security.Cryptography.X509Certificates;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging.Abstractions;
using Orleans.Configuration;
using OrleansKv.Client;
using OrleansKv.Embedded;
using OrleansKv.Grains;
using OrleansKv.Grains.Placement;
using OrleansKv.Hosting;
using OrleansKv.Hosting.Options;
using OrleansKv.Redis;
using OrleansKv.Replication;
using OrleansKv.Storage;

namespace OrleansKv.Engine.Tests.FrontEnds;

/// <summary>
/// One real replica and its engine, with every front end: HTTP and Redis with TLS and tokens, and a silo.
/// </summary>
public sealed class FrontEndNode : IAsyncLifetime, ILocalEngine, IStoreSilos
{
    /// <summary>The secrets of the tokens.</summary>
    public const string Admin = "admin", Reader = "reader", Limited = "limited";

    private static readonly NodeId A = NodeId.Parse("A");

    private readonly TempFolder _folder = new();
    private readonly Dictionary<(string, string), FrontEnd> _frontEnds = [];
    private readonly NodeAddress _address = new(FreePorts.NextAddress(), FreePorts.NextAddress())
    {
        Redis = FreePorts.NextAddress(),
    };

    private ReplicaHost _replica = null!;
    private ApiServer _server = null!;
    private IHost _silo = null!;
    private IHost _client = null!;

    internal StoreEngine Engine { get; private set; } = null!;

    StoreEngine ILocalEngine.Engine => Engine;

    internal GuardedStore Store { get; private set; } = null!;

    public ClusterStatus Status => _replica.Status;

    public IGrainFactory Grains => _client.Services.GetRequiredService<IGrainFactory>();

    public bool IsStranded => false;

    int IStoreSilos.Version => 0;

    private string Url => $"https://{_address.Http}";

    private string CaFile => _folder["ca.crt"];

    public async Task InitializeAsync()
    {
        var options = new NodeOptions(
            A, _folder["A"], new Dictionary<NodeId, NodeAddress> { [A] = _address }, Patient.Timing);
        _replica = NodeEnvironment.NewReplica(
            options, RocksStore.Open(options.DataFolder, A), NullLoggerFactory.Instance, TimeProvider.System,
            e => Environment.FailFast("The replica failed.", e));
        var tokens = new MemorySystem();
        tokens.Add((Admin, Role.Admin, []), (Reader, Role.Read, []), (Limited, Role.Write, ["mine/"]));
        Store = new(_replica.Store);
        Engine = new(Store, _replica.Watches, _replica.Ids, new(), _replica.StoreTime, tokens);
        await _replica.StartAsync();
        await Task.WhenAll(ServeAsync(), StartSiloAsync());
        await Poll.UntilAsync(
            "the node serves everything", () => _replica.IsReady);
    }

    public async Task DisposeAsync()
    {
        foreach (var frontEnd in _frontEnds.Values) frontEnd.Dispose();
        await _server.DisposeAsync();
        foreach (var host in new[] { _client, _silo })
        {
            await host.StopAsync();
            host.Dispose();
        }
        await _replica.DisposeAsync();
        _folder.Dispose();
    }

    /// <summary>Lets the idle time of all snapshots pass.</summary>
    public void ExpireSnapshots()
    {
        while (_replica.Replica.Snapshots.Count > 0) _replica.Replica.Snapshots.Tick();
    }

    public HttpKeyValueClient NewHttpClient(string token) =>
        new(new() { Nodes = { Url }, CaFile = CaFile, Token = token, LearnNodes = false });

    public Task<RespClient> ConnectRedisAsync() => RespClient.ConnectAsync(_address.Redis!, new()
    {
        TargetHost = "localhost",
        RemoteCertificateValidationCallback = (_, remote, _, _) => remote is not null,
    });

    /// <param name="name">One of <see cref="FrontEnd.Names"/>.</param>
    /// <param name="token">Of no use at the front ends inside Orleans.</param>
    public FrontEnd Open(string name, string token = Admin)
    {
        if (_frontEnds.TryGetValue((name, token), out var open)) return open;
        var isBatch = name.EndsWith("batch", StringComparison.Ordinal);
        return _frontEnds[(name, token)] = name.Split(' ')[0] switch
        {
            "HTTP" => new ClientFrontEnd(NewHttpClient(token), isBatch),
            "Orleans" => new ClientFrontEnd(_client.Services.GetRequiredService<IKeyValueClient>(), isBatch),
            "embedded" => new ClientFrontEnd(
                new LocalClient(this, "shop", NullLogger.Instance, TimeProvider.System, new(1)), isBatch)
            {
                Application = "shop",
            },
            "Redis" => new RedisFrontEnd(_address.Redis!, CaFile, token),
            _ => new CommandFrontEnd(Url, CaFile, token, _folder),
        };
    }

    bool IStoreSilos.Contains(NodeId node, SiloAddress silo) => true;

    private async Task ServeAsync()
    {
        TestCertificates.Create(_folder.Path, "engine");
        var certificate = X509Certificate2.CreateFromPemFile(_folder["A.crt"], _folder["A.key"]);
        _server = new(Engine)
        {
            Port = IPEndPoint.Parse(_address.Http).Port,
            Listen = listen => listen.UseHttps(certificate),
            Configure = builder =>
            {
                builder.WebHost.ConfigureKestrel(kestrel => kestrel.Listen(
                    IPEndPoint.Parse(_address.Redis!), listen => listen.UseHttps(certificate).UseRedis()));
                builder.Services.AddRedis(
                    new(() => _replica.StoreTime.OwnUnixNow, _ => _ => { }), _replica.Messages,
                    new(NullLoggerFactory.Instance));
            },
        };
        await _server.StartAsync();
    }

    private async Task StartSiloAsync()
    {
        var gateway = FreePorts.Next();
        var builder = Host.CreateEmptyApplicationBuilder(new());
        builder.UseOrleans(silo => silo
            .UseLocalhostClustering(FreePorts.Next(), gateway, null, ClusterName.Default, ClusterName.Default)
            .Configure<SiloOptions>(o => o.SiloName = $"{A}")
            .AddOrleansKvGrains(_replica, Engine, new FixedView(), this));
        _silo = builder.Build();
        await _silo.StartAsync().Soon();
        var client = Host.CreateEmptyApplicationBuilder(new());
        client.Services.AddOrleansKvGrainClient(cluster => cluster.UseGateways($"127.0.0.1:{gateway}"));
        _client = client.Build();
        await _client.StartAsync().Soon();
    }
}

[CollectionDefinition(nameof(FrontEndNode))]
public sealed class FrontEndCollection : ICollectionFixture<FrontEndNode>;
