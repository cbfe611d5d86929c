using OrleansKv.Client;
using Xunit.Abstractions;

namespace OrleansKv.Processes;

/// <summary>The watch of the .NET client against the endpoint of real nodes.</summary>
[Collection(PatientCollection.Name)]
[Tier(2)]
public sealed class ClientWatchTests(PatientCluster shared, ITestOutputHelper output) : ClusterTest(output), IDisposable
{
    private readonly CancellationTokenSource _limit = new(Poll.Patience);

    public void Dispose() => _limit.Dispose();

    [Fact]
    public async Task It_delivers_what_exists_and_every_change_whichever_node_is_lost()
    {
        var cluster = await WholeAsync(shared);
        using var client = Client(cluster);
        var first = await client.SetAsync("w/k", "first");
        await using var watch = Watch(client, new() { Snapshot = true });
        var put = Assert.IsType<StoreEvent.Put>(await NextAsync(watch));
        Assert.Equal(("w/k", first, "\"first\""), (put.Key, put.Revision, TextOf(put)));
        Assert.IsType<StoreEvent.Synced>(await NextAsync(watch));
        foreach (var node in cluster.Nodes)
        {
            await node.KillAsync();
            var revision = await client.SetAsync("w/k", node.Name);
            await TellsAsync(watch, e => e is StoreEvent.Put p && p.Revision == revision
                && TextOf(p) == $"\"{node.Name}\"");
            await cluster.BringBackAsync(node);
        }
        await client.DeleteAsync("w/k");
        await TellsAsync(watch, e => e is StoreEvent.Deleted { Key: "w/k" });
    }

    [Fact]
    public async Task With_histories_it_delivers_every_change_of_a_busy_key_although_its_node_is_killed()
    {
        const int Writers = 8, Each = 100;
        var cluster = await WholeAsync(shared);
        using var http = new HttpClient();
        var policy = new Uri($"http://{cluster.A.Http}/_/history/policies?prefix=busy/&count=1000");
        (await http.PutAsync(policy, null)).EnsureSuccessStatusCode();
        using var client = Client(cluster);
        await using var watch = Watch(client, new() { History = true }, "busy/");
        Assert.IsType<StoreEvent.Ready>(await NextAsync(watch));
        await IncrementAsync();
        var killing = cluster.A.KillAsync();
        await IncrementAsync();
        await killing;
        for (var count = 1; count <= Writers * Each; count++)
            Assert.Equal($"{count}", TextOf(Assert.IsType<StoreEvent.Put>(await NextAsync(watch))));
        await cluster.BringBackAsync(cluster.A);
        (await http.DeleteAsync(new Uri(policy, "?prefix=busy/"))).EnsureSuccessStatusCode();

        // They write at the other nodes: so soon after the clear of the shared cluster, a retry would be forgotten.
        Task IncrementAsync() => Task.WhenAll(Enumerable.Range(0, Writers).Select(async writer =>
        {
            var node = cluster.Nodes[1 + (writer % 2)];
            for (var i = 0; i < Each / 2; i++)
                (await node.Client.IncrementAsync("busy/k", Guid.NewGuid())).MustSucceed();
        }));
    }

    [Fact]
    public async Task It_resumes_after_a_token_and_starts_over_without_one()
    {
        var cluster = await WholeAsync(shared);
        using var client = Client(cluster);
        string? token;
        await using (var first = Watch(client, new(), "r/"))
        {
            token = Assert.IsType<StoreEvent.Ready>(await NextAsync(first)).Token;
            await client.SetAsync("r/k", 1);
        }
        await using var second = Watch(client, new() { ResumeAfter = token, Values = false }, "r/");
        Assert.Null(Assert.IsType<StoreEvent.Put>(await NextAsync(second)).Value);

        await using var restarted = Watch(client, new() { ResumeAfter = "nonsense" }, "r/");
        Assert.IsType<StoreEvent.Resync>(await NextAsync(restarted));
        Assert.Equal("1", TextOf(Assert.IsType<StoreEvent.Put>(await NextAsync(restarted))));
        Assert.IsType<StoreEvent.Synced>(await NextAsync(restarted));
    }

    private static HttpKeyValueClient Client(LocalCluster cluster)
    {
        var options = new OrleansKvHttpOptions();
        foreach (var node in cluster.Nodes) options.Nodes.Add(node.Http);
        return new(options);
    }

    private IAsyncEnumerator<StoreEvent> Watch(
        IKeyValueClient client, WatchOptions options, string prefix = "w/") =>
        client.WatchAsync(prefix, options, _limit.Token).GetAsyncEnumerator();

    private static async Task<StoreEvent> NextAsync(IAsyncEnumerator<StoreEvent> watch)
    {
        Assert.True(await watch.MoveNextAsync());
        return watch.Current;
    }

    /// <summary>Events before that are valid too, and may be repeated.</summary>
    private static async Task TellsAsync(
        IAsyncEnumerator<StoreEvent> watch, Func<StoreEvent, bool> isWanted)
    {
        while (!isWanted(await NextAsync(watch))) { }
    }

    private static string TextOf(StoreEvent.Put put) =>
        System.Text.Encoding.UTF8.GetString(put.Value!.Bytes.Span);
}
