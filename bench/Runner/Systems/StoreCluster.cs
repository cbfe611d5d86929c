using System.Net;
using System.Text.Json;
using OrleansKv.Load;

namespace OrleansKv.Runner.Systems;

/// <summary>This store: three nodes as the systemd unit starts them, on their own ports and folders.</summary>
internal sealed class StoreCluster(Options options) : Cluster("store", options.Home)
{
    /// <summary>As <c>kv up</c> starts nodes on a machine with few processors.</summary>
    private const string WithoutProfiles = "DOTNET_TieredPGO=0 DOTNET_TC_CallCountThreshold=12C";

    private static readonly NodeId[] Voters = [.. Enumerable.Range(1, UsualSize).Select(n => new NodeId((byte)n))];

    public override string Promise => "two of three disks have synced it; reads are linearizable";

    public override Protocol Protocol => Protocol.Plain;

    public override IReadOnlyList<IPEndPoint> Nodes { get; } =
        [.. Enumerable.Range(0, UsualSize).Select(node => Local(options.Port + node))];

    public IReadOnlyList<IPEndPoint> RedisPorts { get; } =
        [.. Enumerable.Range(UsualSize, UsualSize).Select(offset => Local(options.Port + offset))];

    /// <summary>Whether the runtime optimizes by profiles, as it does by default.</summary>
    public bool IsProfiled { get; init; } = true;

    /// <summary>The backup with which the next start begins; null: none.</summary>
    public string? Restore { get; set; }

    private string Config => Path.Combine(Home, "cluster.json");

    private string Program => Path.Combine(options.Root, "src/Silo/bin/Release/net10.0/publish/OrleansKv.Silo.dll");

    /// <summary>Without silos no node owns a key: any may have been on its way through it.</summary>
    public override bool IsServedBy(string key, int node) =>
        options.IsWithoutSilos || Rendezvous.Owner(key, Voters) == Voters[node];

    public override Func<long, int> OwnerOf =>
        key => Array.IndexOf(Voters, Rendezvous.Owner(Protocol.KeyName(key), Voters));

    protected override void Prepare()
    {
        var file = new
        {
            nodes = Enumerable.Range(0, Size).ToDictionary(NodeName, node => new
            {
                http = Nodes[node].ToString(),
                peer = Local(options.Port + 10 + node).ToString(),
                silo = Local(options.Port + 20 + node).ToString(),
                gateway = Local(options.Port + 30 + node).ToString(),
                redis = RedisPorts[node].ToString(),
            }),
            membership = options.IsWithoutSilos ? "none" : "quorum",
        };
        File.WriteAllText(Config, JsonSerializer.Serialize(file));
    }

    protected override string Command(int node) =>
        $"env MALLOC_ARENA_MAX=2 {(IsProfiled ? "" : WithoutProfiles)} dotnet '{Program}' --config '{Config}'"
        + $" --node {NodeName(node)} --data '{Folder(node)}'" + (Restore is null ? "" : $" --restore '{Restore}'");

    protected override async Task<bool> IsReadyAsync(int node)
    {
        using var answer = await Http.GetAsync(new Uri($"http://{Nodes[node]}/_/health/ready"));
        return answer.IsSuccessStatusCode;
    }
}
