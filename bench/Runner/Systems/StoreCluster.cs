using System.Globalization;
using System.Net;
using System.Text.Json;
using OrleansKv.Load;

namespace OrleansKv.Runner.Systems;

/// <summary>This store: three nodes as the systemd unit starts them, on their own ports and folders.</summary>
internal sealed class StoreCluster(Options options, string name = Clusters.Store) : Cluster(name, options.Home)
{
    /// <summary>As <c>kv up</c> starts nodes on a machine with few processors.</summary>
    private const string WithoutProfiles = "DOTNET_TieredPGO=0 DOTNET_TC_CallCountThreshold=12C";

    private static readonly NodeId[] Voters = [.. Enumerable.Range(1, UsualSize).Select(n => new NodeId((byte)n))];

    /// <summary>The client for calls that may take long. Shared, so that a warm count opens no connection.</summary>
    private static readonly HttpClient Patient = new(new SocketsHttpHandler { UseProxy = false });

    public override string Promise => "two of three disks have synced it; reads are linearizable";

    public override Protocol Protocol => Protocol.Plain;

    public override IReadOnlyList<IPEndPoint> Nodes { get; } =
        [.. Enumerable.Range(0, UsualSize).Select(node => Local(options.Port + node))];

    public IReadOnlyList<IPEndPoint> RedisPorts { get; } =
        [.. Enumerable.Range(0, UsualSize).Select(node => Local(options.Port + 5 + node))];

    public string[] Gateways => [.. Enumerable.Range(0, UsualSize).Select(Gateway)];

    /// <summary>Whether the runtime optimizes by profiles, as it does by default.</summary>
    public bool IsProfiled { get; init; } = true;

    /// <summary>The backup with which the next start begins; null: none.</summary>
    public string? Restore { get; set; }

    /// <summary>Null: the default.</summary>
    public int? CacheMiB { get; init; }

    private string Config => Path.Combine(Home, "cluster.json");

    /// <summary>The precompiled node. A plain build leaves it as it was, so older code would be measured.</summary>
    private string Program
    {
        get
        {
            var built = new DirectoryInfo(Options.BuiltFolder(options.Root, "src/Silo"));
            var published = Path.Combine(built.FullName, "publish");
            return built.GetFiles("OrleansKv.*.dll")
                .All(file => file.LastWriteTimeUtc <= File.GetLastWriteTimeUtc(Path.Combine(published, file.Name)))
                ? Path.Combine(published, "OrleansKv.Silo.dll")
                : throw new BenchException($"Run 'dotnet publish src/Silo' in {options.Root} first.");
        }
    }

    /// <summary>Without silos no node owns a key: any may have been on its way through it.</summary>
    public override bool IsServedBy(string key, int node) =>
        options.IsWithoutSilos || Rendezvous.Owner(key, Voters) == Voters[node];

    public override async Task<double?> AllocatedBytesAsync()
    {
        var pages = await Task.WhenAll(Nodes.Select(node => Patient.GetStringAsync($"http://{node}/_/metrics")));
        var samples = pages.SelectMany(page => page.Split('\n'))
            .Where(line => line.StartsWith("dotnet_gc_heap_total_allocated", StringComparison.Ordinal))
            .Select(line => double.Parse(line.Split(' ')[1], CultureInfo.InvariantCulture))
            .ToList();
        return samples.Count == Nodes.Count ? samples.Sum() : null;
    }

    /// <summary>Runs a command of kv against this cluster.</summary>
    public Task<(double Seconds, double Megabytes)> KvAsync(string arguments, CancellationToken cancellation = default)
    {
        // A baseline may be a release before 2.0, which has its projects directly under src/.
        var project = Directory.Exists(Path.Combine(options.Root, "src/Clients/Cli")) ? "src/Clients/Cli" : "src/Cli";
        var kv = Path.Combine(Options.BuiltFolder(options.Root, project), "publish/kv.dll");
        return Server.RunAsync(
            $"env KV_HOME='{Home}' KV_CONTEXT=local dotnet '{kv}' {arguments}", Home + "-kv.log", cancellation);
    }

    public async Task<long> CountAsync(string prefix, CancellationToken cancellation = default)
    {
        var count = 0L;
        for (var cursor = ""; cursor is not null;)
        {
            var page = await Patient.GetFromJsonAsync<JsonElement>(
                new Uri($"http://{Nodes[0]}/_/keys?prefix={prefix}&count=true&cursor={cursor}"), cancellation);
            count += page.GetProperty("count").GetInt64();
            cursor = page.GetProperty("cursor").GetString();
        }
        return count;
    }

    /// <summary>Whether the status of any node calls a node slow.</summary>
    public async Task<bool> HasSlowNodeAsync()
    {
        var statuses = await Task.WhenAll(
            Nodes.Select(node => Patient.GetFromJsonAsync<ClusterStatus>(new Uri($"http://{node}/_/cluster"))));
        return statuses.SelectMany(status => status!.Nodes).Any(node => node.Slow is not null);
    }

    /// <summary>Starts a fourth node, and completes when the change of the voters has ended.</summary>
    public async Task AddNodeAsync(CancellationToken cancellation)
    {
        WriteConfig(Size + 1);
        Run(Size);
        for (var address = $"http://{Nodes[0]}/_/cluster"; ; await Task.Delay(250, cancellation))
        {
            var status = await Patient.GetFromJsonAsync<JsonElement>(new Uri(address), cancellation);
            if (status.GetProperty("change").ValueKind != JsonValueKind.Null) continue;
            if (status.GetProperty("voters").GetArrayLength() > Size) return;
            // It is refused until the new node is up.
            (await Patient.PostAsync(new Uri($"{address}?add=D"), null, cancellation)).Dispose();
        }
    }

    protected override void Prepare() => WriteConfig(Size);

    private string Gateway(int node) => Local(options.Port + 30 + node).ToString();

    private void WriteConfig(int count)
    {
        var file = new
        {
            nodes = Enumerable.Range(0, count).ToDictionary(NodeName, node => new
            {
                http = Local(options.Port + node).ToString(),
                peer = Reached(Local(options.Port + 10 + node), options).ToString(),
                silo = Local(options.Port + 20 + node).ToString(),
                gateway = Gateway(node),
                redis = Local(options.Port + 5 + node).ToString(),
                listen = new { peer = Local(options.Port + 10 + node).ToString() },
            }),
            membership = options.IsWithoutSilos ? "none" : "quorum",
        };
        File.WriteAllText(Config, JsonSerializer.Serialize(file));
    }

    protected override string Command(int node) =>
        $"env MALLOC_ARENA_MAX=2 {(IsProfiled ? "" : WithoutProfiles)}"
        + $"{(CacheMiB is null ? "" : $" ORLEANSKV_DISK__CACHEMIB={CacheMiB}")} dotnet '{Program}' --config '{Config}'"
        + $" --node {NodeName(node)} --data '{Folder(node)}'" + (Restore is null ? "" : $" --restore '{Restore}'");

    protected override async Task<bool> IsReadyAsync(int node)
    {
        using var answer = await Http.GetAsync(new Uri($"http://{Nodes[node]}/_/health/ready"));
        return answer.IsSuccessStatusCode;
    }
}
