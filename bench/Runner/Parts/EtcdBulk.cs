using System.Net.Http.Json;
using System.Text;
using OrleansKv.Runner.Systems;
using static OrleansKv.Runner.Parts.BulkFigures;

namespace OrleansKv.Runner.Parts;

/// <summary>One turn of etcd in <see cref="BulkPart"/>: etcdctl if it has a command, else the JSON gateway.</summary>
internal sealed class EtcdBulk(Options options, BulkKeys keys, BulkFigures figures)
{
    /// <summary>etcd has no import, and takes at most 128 operations in a transaction.</summary>
    private const int Transaction = 125;

    /// <summary>The first key after those with the prefix.</summary>
    private const string End = "k0";

    private static readonly HttpClient Http = new(new SocketsHttpHandler { UseProxy = false });

    private readonly string _snapshot = keys.PathOf("snapshot");

    public async Task RunAsync()
    {
        using var cluster = (EtcdCluster)Clusters.Make(Clusters.Etcd, options);
        await cluster.StartAsync();
        figures.Add(Import, await SecondsAsync(() => ImportAsync(cluster)));
        await figures.AddWarmAsync(WarmRange, options, i => PostAsync(cluster, i, "range", new
        {
            key = Bytes(BulkKeys.KeyOf(i * 1000 % keys.Count)),
            range_end = Bytes(BulkKeys.KeyOf((i * 1000 % keys.Count) + 1000)),
        }));
        var all = new { key = Bytes(BulkKeys.Prefix), range_end = Bytes(End), count_only = true };
        figures.Add(FirstCount, await SecondsAsync(() => PostAsync(cluster, 0, "range", all)));
        await figures.AddWarmAsync(WarmCount, options, _ => PostAsync(cluster, 0, "range", all));
        var etcdctl = $"etcdctl --command-timeout 60s --endpoints {cluster.Nodes[0]}";
        File.Delete(keys.PathOf("export"));
        var export = await Server.RunAsync($"{etcdctl} get {BulkKeys.Prefix} --prefix -w json", keys.PathOf("export"));
        figures.Add(Export, export.Seconds);
        figures.Add(Backup, await RunAsync($"{etcdctl} snapshot save '{_snapshot}'"));
        await figures.AddClientsAsync(
            cluster, options, () => RunAsync($"{etcdctl} snapshot save '{keys.PathOf("again")}'"));
        cluster.Stop();
        figures.Add(Restore, await SecondsAsync(() => cluster.StartAsync(LoadAsync)));

        async Task LoadAsync() =>
            figures.Add(Loading, await SecondsAsync(() => Task.WhenAll(cluster.Restores(_snapshot).Select(RunAsync))));
    }

    private static byte[] Bytes(string text) => Encoding.UTF8.GetBytes(text);

    public static async Task<byte[]> PostAsync<T>(Cluster cluster, int request, string call, T body)
    {
        var node = cluster.Nodes[request % cluster.Nodes.Count];
        using var answer = await Http.PostAsJsonAsync(new Uri($"http://{node}/v3/kv/{call}"), body);
        if (!answer.IsSuccessStatusCode) throw new BenchException($"etcd: {await answer.Content.ReadAsStringAsync()}");
        return await answer.Content.ReadAsByteArrayAsync();
    }

    /// <summary>One transaction after the other, as a script would send them.</summary>
    private async Task ImportAsync(Cluster cluster)
    {
        foreach (var part in keys.All.Chunk(Transaction))
        {
            var puts = part.Select(e => new { requestPut = new { key = Bytes(e.Key), value = Bytes(e.Value) } });
            await PostAsync(cluster, 0, "txn", new { success = puts });
        }
    }

    private async Task<double> RunAsync(string command) => (await Server.RunAsync(command, keys.PathOf("log"))).Seconds;
}
