using System.Globalization;
using System.Text;
using OrleansKv.Runner.Systems;

namespace OrleansKv.Runner.Parts;

/// <summary>etcd in <see cref="SizePart"/>.</summary>
internal sealed class EtcdSize(Options options, EtcdCluster cluster) : ISizedSystem
{
    private readonly string _log = Path.Combine(options.Home, "etcdctl.log");

    public Cluster Cluster => cluster;

    /// <summary>A transaction has at most 128 operations and 1.5 MiB.</summary>
    public async Task LoadAsync(SizeData data)
    {
        await cluster.StartAsync();
        await Parallel.ForEachAsync(
            data.Shuffled(seed: 1).Chunk(Math.Min(125, 1_000_000 / data.ValueBytes)), async (part, _) =>
            {
                var puts = part.Select(entry => new { requestPut = Put(entry.Key, entry.Value) });
                await EtcdBulk.PostAsync(cluster, 0, "txn", new { success = puts });
            });
    }

    public Task PutAsync(string key, byte[] value) => EtcdBulk.PostAsync(cluster, key[^1], "put", Put(key, value));

    public async Task<long> CountAsync(string prefix, CancellationToken cancellation)
    {
        var end = Encoding.UTF8.GetBytes(prefix);
        end[^1]++; // the first key after those with the prefix
        var all = new { key = Encoding.UTF8.GetBytes(prefix), range_end = end, count_only = true };
        using var answer = System.Text.Json.JsonDocument.Parse(await EtcdBulk.PostAsync(cluster, 0, "range", all));
        return long.Parse(answer.RootElement.GetProperty("count").GetString()!, CultureInfo.InvariantCulture);
    }

    public Task ExportAsync(string file, CancellationToken cancellation) => Server.RunAsync(
        $"etcdctl --command-timeout 24h --endpoints {cluster.Nodes[0]} get {SizeData.Prefix} --prefix -w json",
        file, cancellation);

    public Task BackUpAsync(string file, CancellationToken cancellation) =>
        Server.RunAsync($"etcdctl --endpoints {cluster.Nodes[0]} snapshot save '{file}'", _log, cancellation);

    public Task AddNodeAsync(CancellationToken cancellation) => cluster.AddNodeAsync(_log);

    public Task RestoreAsync(string file) => cluster.StartAsync(() =>
        Task.WhenAll(cluster.Restores(file).Select(command => Server.RunAsync(command, _log))));

    private static object Put(string key, byte[] value) => new { key = Encoding.UTF8.GetBytes(key), value };
}
