using System.Net;
using System.Text.Json;
using OrleansKv.Load;

namespace OrleansKv.Runner.Systems;

/// <summary>Three members of etcd with the settings it ships with.</summary>
/// <param name="port">The first of 20.</param>
internal sealed class EtcdCluster(string name, Protocol protocol, Options options, int port)
    : Cluster(name, options.Home)
{
    public override string Promise => "two of three disks have synced it; reads are linearizable";

    public override Protocol Protocol => protocol;

    public override IReadOnlyList<IPEndPoint> Nodes { get; } =
        [.. Enumerable.Range(0, UsualSize).Select(node => Local(port + node))];

    private string Members => string.Join(
        ',', Enumerable.Range(0, Size).Select(node => $"{NodeName(node)}=http://{Peer(node)}"));

    public override async Task<int> VictimAsync(int round)
    {
        for (var node = 0; node < Size; node++)
        {
            using var status = JsonDocument.Parse(await PostAsync(node, "/v3/maintenance/status"));
            var self = status.RootElement.GetProperty("header").GetProperty("member_id").GetString();
            if (status.RootElement.GetProperty("leader").GetString() == self) return node;
        }
        throw new BenchException("etcd has no leader");
    }

    /// <summary>The commands that create the folders of the members from a snapshot.</summary>
    public IEnumerable<string> Restores(string snapshot) => Enumerable.Range(0, Size).Select(node =>
        $"$(command -v etcdutl || echo etcdctl) snapshot restore '{snapshot}' --name {NodeName(node)}"
        + $" --data-dir '{Folder(node)}' --initial-advertise-peer-urls http://{Peer(node)}"
        + $" --initial-cluster {Members} --initial-cluster-token bench");

    /// <summary>Completes when a fourth member has caught up: its health check is a linearizable read.</summary>
    public async Task AddNodeAsync(string log)
    {
        await Server.RunAsync($"etcdctl --endpoints {Nodes[0]} member add D --peer-urls http://{Peer(Size)}", log);
        await RestartAsync(Size);
    }

    protected override string Command(int node) =>
        $"etcd --name {NodeName(node)} --data-dir '{Folder(node)}' --log-level error"
        + $" --listen-client-urls http://{Local(port + node)} --advertise-client-urls http://{Local(port + node)}"
        + $" --listen-peer-urls http://{Local(port + 10 + node)} --initial-advertise-peer-urls http://{Peer(node)}"
        + $" --initial-cluster-token bench --initial-cluster {Members}"
        + (node < Size ? "" : $",D=http://{Peer(node)} --initial-cluster-state existing");

    protected override async Task<bool> IsReadyAsync(int node)
    {
        using var answer = await Http.GetAsync(new Uri($"http://{Local(port + node)}/health"));
        return answer.IsSuccessStatusCode;
    }

    private IPEndPoint Peer(int node) => Reached(Local(port + 10 + node), options);

    private async Task<string> PostAsync(int node, string path)
    {
        using var body = new StringContent("{}");
        using var answer = await Http.PostAsync(new Uri($"http://{Nodes[node]}{path}"), body);
        return await answer.Content.ReadAsStringAsync();
    }
}
