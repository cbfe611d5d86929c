using OrleansKv.Runner.Systems;

namespace OrleansKv.Runner.Parts;

/// <summary>This store in <see cref="SizePart"/>.</summary>
/// <param name="seed">From <see cref="SizeData.WriteSeedAsync"/>.</param>
internal sealed class StoreSize(StoreCluster cluster, string seed) : ISizedSystem
{
    private static readonly HttpClient Http = new(new SocketsHttpHandler { UseProxy = false });

    public Cluster Cluster => cluster;

    public Task LoadAsync(SizeData data) => RestoreAsync(seed);

    public async Task PutAsync(string key, byte[] value)
    {
        using var body = new ByteArrayContent(value) { Headers = { ContentType = new(Value.Binary) } };
        using var answer = await Http.PutAsync(new Uri($"http://{cluster.Nodes[key[^1] % 3]}/{key}"), body);
        answer.EnsureSuccessStatusCode();
    }

    public Task<long> CountAsync(string prefix, CancellationToken cancellation) =>
        cluster.CountAsync(prefix, cancellation);

    public Task ExportAsync(string file, CancellationToken cancellation) =>
        cluster.KvAsync($"export '{file}'", cancellation);

    public Task BackUpAsync(string file, CancellationToken cancellation) =>
        cluster.KvAsync($"backup --force '{file}'", cancellation);

    public Task AddNodeAsync(CancellationToken cancellation) => cluster.AddNodeAsync(cancellation);

    public async Task RestoreAsync(string file)
    {
        cluster.Restore = file;
        await cluster.StartAsync();
        cluster.Restore = null;
    }
}
