using Xunit.Abstractions;

namespace OrleansKv.Processes;

/// <summary>
/// Clients follow all keys while nodes are killed and started again under load: in the end each has received
/// the last revision of every key, and no revision ever went back.
/// </summary>
[Collection(SharedCollection.Name)]
[Tier(2)]
public sealed class WatchTests(SharedCluster shared, ITestOutputHelper output) : ClusterTest(output)
{
    [LongFact]
    public Task Fifty_watchers_receive_every_final_revision_in_spite_of_kills() =>
        AccountAsync(watchers: 50, seed: 2);

    [Fact]
    public async Task A_node_that_is_stopped_ends_its_watches_and_does_not_wait_for_them()
    {
        var cluster = await WholeAsync(shared);
        await using var watch = new Watch(cluster.Nodes, 0);
        await Poll.UntilAsync("it watches", () => watch.Connections == 1);
        using var http = new HttpClient();
        await using var events = await http.GetStreamAsync(new Uri($"http://{cluster.A.Http}/_/watch"));
        Assert.Equal(0, await cluster.A.TerminateAsync());
        await events.CopyToAsync(Stream.Null).Soon(); // a node that waited would abort the stream in the end
        (await cluster.B.Client.PutAsync("k", "1")).MustBe(201);
        await AgreeAsync(cluster.B, [watch], ["k"]);
    }

    [Fact]
    public async Task The_expiry_of_an_unread_key_is_delivered_and_not_early()
    {
        var cluster = await WholeAsync(shared);
        await using var watch = new Watch(cluster.Nodes, 1);
        var keys = Enumerable.Range(0, 20).Select(i => $"ttl/{i}").ToList();
        // Without an expiry at first: a watch may skip a revision that does not last.
        foreach (var put in await PutAllAsync(ttl: 0)) put.MustBe(201);
        await Poll.UntilAsync("all values are received", () => keys.All(key => watch.EventsOf(key).Count > 0));
        foreach (var put in await PutAllAsync(ttl: 1)) put.MustBe(200);
        await Poll.UntilAsync(
            "all expiries are received", () => keys.All(key => watch.EventsOf(key)[^1].Name == "expire"));
        foreach (var events in keys.Select(watch.EventsOf))
        {
            // An event may be repeated.
            Assert.Matches("^(put )+(expire )+$", string.Concat(events.Select(e => $"{e.Name} ")));
            Assert.InRange(events.First(e => e.Name == "expire").Late!.Value, TimeSpan.Zero, Poll.Patience);
        }
        Assert.Empty(watch.Violations);

        Task<Answer[]> PutAllAsync(int ttl) =>
            Task.WhenAll(keys.Select(key => cluster.A.Client.PutAsync(key, "1", ttl: ttl)));
    }

    private async Task AccountAsync(int watchers, int seed)
    {
        var cluster = await WholeAsync(shared);
        var all = Enumerable.Range(0, watchers).Select(i => new Watch(cluster.Nodes, i)).ToList();
        try
        {
            var load = new MixedLoad(cluster.Nodes, seed);
            foreach (var node in cluster.Nodes)
            {
                await load.GoOnAsync(operations: 100, TimeSpan.FromSeconds(1));
                await node.KillAsync();
                await load.GoOnAsync(operations: 100, TimeSpan.FromSeconds(1));
                await cluster.BringBackAsync(node);
            }
            await load.GoOnAsync(operations: 100, TimeSpan.FromSeconds(1));
            await load.StopAsync();
            await cluster.ReadyAsync();
            await AgreeAsync(cluster.A, all, load.Recorder.Keys);
            Print($"{load.Recorder.Count} operations on {load.Recorder.Keys.Count} keys,"
                + $" {all.Sum(w => w.Connections)} connections, {all.Sum(w => w.Resyncs)} resyncs");
        }
        finally
        {
            foreach (var watch in all) await watch.DisposeAsync();
        }
    }

    private static async Task AgreeAsync(
        Node node, IReadOnlyList<Watch> watches, IReadOnlyCollection<string> keys)
    {
        foreach (var key in keys)
        {
            Answer? read = null;
            Watch? behind = null;
            try
            {
                await Poll.UntilAsync($"all have received the last revision of {key}", async () =>
                {
                    read = await node.Client.GetAsync(key);
                    behind = watches.FirstOrDefault(watch => !watch.Agrees(key, read));
                    return behind is null;
                });
            }
            catch (TimeoutException e)
            {
                throw new TimeoutException($"{e.Message}: {behind?.Last(key)}, and it is {read}", e);
            }
        }
        Assert.Empty(watches.SelectMany(watch => watch.Violations));
    }
}
