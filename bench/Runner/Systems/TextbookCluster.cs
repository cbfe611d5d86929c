using System.Globalization;
using System.Net;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Configuration;
using OrleansKv.Load;
using OrleansKv.Textbook;

namespace OrleansKv.Runner.Systems;

/// <summary>
/// The design that an Orleans user would otherwise build: three silos of bench/Textbook, with a grain per key, on
/// replicated PostgreSQL. It includes the Orleans client through which it is called.
/// </summary>
internal sealed class TextbookCluster : Cluster
{
    private readonly Options _options;
    private readonly bool _isTuned;
    private readonly PostgresServers _database;
    private readonly IHost _client;

    /// <param name="isTuned">
    /// Whether it has the store's failure detection and a short response timeout, instead of Orleans' defaults.
    /// </param>
    public TextbookCluster(Options options, bool isTuned = false)
        : base(isTuned ? $"{Clusters.Textbook}-tuned" : Clusters.Textbook, options.Home)
    {
        _options = options;
        _isTuned = isTuned;
        _database = new(Home, options.Port + 175);
        Nodes = [.. Enumerable.Range(0, UsualSize).Select(node => Local(options.Port + 160 + node))];
        _client = ClientHost.With(services => services.AddOrleansClient(client =>
        {
            client.Configure<ClusterOptions>(o => o.ClusterId = o.ServiceId = TextbookSettings.ClusterId);
            client.UseStaticClustering([.. Nodes]).UseTransactions();
            if (!isTuned) return;
            client.Configure<ClientMessagingOptions>(o => o.ResponseTimeout = TextbookSettings.TunedResponseTimeout);
        }));
    }

    public override string Promise =>
        "the primary and one of two standbys have synced it; reads come from a grain's memory, unconfirmed";

    public override Protocol Protocol => ProtocolFor(null);

    /// <summary>The gateways.</summary>
    public override IReadOnlyList<IPEndPoint> Nodes { get; }

    /// <param name="written">Returns the keys that a put writes in a transaction. Null: a put is a plain write.</param>
    public Protocol ProtocolFor(Func<long, long[]>? written) =>
        new TextbookProtocol(_client.Services.GetRequiredService<IGrainFactory>(), written);

    public override IEnumerable<CpuTime> CpuTimes() =>
        base.CpuTimes().Concat(_database.Servers.Select(server => server.CpuWithChildren));

    public override async Task<double?> AllocatedBytesAsync()
    {
        var counts = await Task.WhenAll(Enumerable.Range(0, Size).Select(node => QueryAsync(node, "allocated")));
        return counts.Sum();
    }

    /// <summary>Kills the silos, because a clean stop would first deactivate every grain.</summary>
    public override void Dispose()
    {
        _client.Dispose();
        foreach (var silo in Servers) silo.Kill();
        _database.Dispose();
        base.Dispose();
    }

    protected override Task StartDependenciesAsync() => _database.StartAsync();

    protected override Task FormAsync() => _client.StartAsync();

    /// <summary>Uses the runtime configuration of the store's nodes, so both have the same GC and JIT.</summary>
    protected override string Command(int node)
    {
        var runtime = Published("src/Silo", "OrleansKv.Silo.runtimeconfig.json");
        var program = Published("bench/Textbook", "OrleansKv.Textbook.dll");
        return $"env MALLOC_ARENA_MAX=2 dotnet exec --runtimeconfig '{runtime}' '{program}' --http {HttpPort(node)}"
            + $" --silo {_options.Port + 165 + node} --gateway {Nodes[node].Port} --postgres {_database.Port}"
            + $" --tuned {_isTuned}";
    }

    protected override async Task<bool> IsReadyAsync(int node) => await QueryAsync(node, "silos") == Size;

    private string Published(string project, string file) =>
        Path.Combine(_options.Root, project, "bin/Release/net11.0/publish", file);

    private int HttpPort(int node) => _options.Port + 170 + node;

    private async Task<long> QueryAsync(int node, string path) => long.Parse(
        await Http.GetStringAsync(new Uri($"http://{Local(HttpPort(node))}/{path}")), CultureInfo.InvariantCulture);
}
