using System.Collections.Concurrent;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using OrleansKv.Client;
using OrleansKv.TestKit.Processes;

namespace OrleansKv.Cluster.Tests.Processes;

/// <summary>docs/backup.md: clients that keep running while their cluster is lost, and restored.</summary>
[Tier(2)]
public sealed class LostClusterTests : IAsyncLifetime
{
    private static readonly TimeSpan Brief = TimeSpan.FromSeconds(2);

    private readonly LocalCluster _cluster = new(membership: "quorum");
    private readonly CancellationTokenSource _stop = new();
    private IHost _host = null!;
    private HttpKeyValueClient _http = null!;

    private string Backup => Path.Combine(_cluster.Home, "kv.backup");

    private IKeyValueClient[] Clients => [_http, _host.Services.GetRequiredService<IKeyValueClient>()];

    public async Task InitializeAsync()
    {
        await _cluster.StartAsync();
        _http = new(string.Join(',', _cluster.Nodes.Select(node => node.Http)));
        var builder = Host.CreateEmptyApplicationBuilder(new());
        builder.Services.AddOrleansKvGrainClient(
            client => client.UseGateways([.. _cluster.Nodes.Select(node => node.Gateway)]));
        await (_host = builder.Build()).StartAsync();
    }

    public async Task DisposeAsync()
    {
        await _stop.CancelAsync();
        _stop.Dispose();
        _http.Dispose();
        _host.Dispose();
        await _cluster.DisposeAsync();
    }

    [Fact]
    public async Task They_fail_until_their_data_is_back_and_are_never_issued_a_number_twice()
    {
        foreach (var client in Clients) await client.IncrementAsync("visits");
        await _http.PushAsync("jobs/", Value.FromText("saved"));
        await KvAsync($"backup {Backup}");
        var issued = await IssueAsync();
        var watches = await Task.WhenAll(Clients.Select(WatchAsync));

        await ReplaceClusterAsync();
        (await _cluster.A.Client.PutAsync("foreign", "1")).MustBe(201);
        foreach (var client in Clients) await RefusedAsync(client);
        await KvAsync("del foreign");
        await LeaveRestoreUnfinishedAsync();
        await KvAsync("restore --abandon");
        foreach (var client in Clients) await RefusedAsync(client);
        await KvAsync($"restore {Backup}");
        issued = await ResumedAsync(issued);
        foreach (var events in watches)
        {
            await Poll.UntilAsync(
                "the watch resumes", () => events.Any(e => e is StoreEvent.Put put && put.Revision >= issued[0]));
            Assert.Contains(events, e => e is StoreEvent.Resync);
            Assert.DoesNotContain(events, e => e is StoreEvent.Put { Key: "foreign" });
        }

        foreach (var node in _cluster.Nodes) node.Environment["ORLEANSKV_RESTORE"] = Backup;
        await ReplaceClusterAsync();
        await ResumedAsync(issued);
    }

    /// <summary>Until it has reconnected, a client fails for other reasons.</summary>
    private static Task RefusedAsync(IKeyValueClient client) => Poll.UntilAsync("it meets the cluster", async () =>
    {
        var read = await client.TryGetAsync("visits", new() { Deadline = Brief });
        var written = await client.TrySetAsync("visits", Value.FromJson(1), new() { Deadline = Brief });
        Assert.IsNotType<WriteResult.Committed>(written);
        return Assert.IsType<ReadResult.Unavailable>(read).Reason.Contains("different or emptied cluster")
            && written is WriteResult.NotApplied(var why) && why.Contains("different or emptied cluster");
    });

    /// <summary>Opens a watch of all keys, and collects its events until the test ends.</summary>
    private async Task<ConcurrentQueue<StoreEvent>> WatchAsync(IKeyValueClient client)
    {
        var events = new ConcurrentQueue<StoreEvent>();
        _ = CollectAsync();
        await Poll.UntilAsync("the watch is open", () => !events.IsEmpty);
        return events;

        async Task CollectAsync()
        {
            await foreach (var next in client.WatchAsync("", null, _stop.Token)) events.Enqueue(next);
        }
    }

    private async Task LeaveRestoreUnfinishedAsync()
    {
        var body = $$"""{"id":"{{Guid.NewGuid()}}","source":"","floor":1,"blocked":[""],"leftOut":[],"dataIds":[]}""";
        (await _cluster.A.Client.PostAsync("/_/restores", body)).MustBe(204);
        foreach (var node in _cluster.Nodes)
        {
            Assert.Contains("A restore is unfinished", (await node.Client.PutAsync("visits", "1")).MustBe(503).Body);
            Assert.Contains("restore-unfinished", (await node.Client.GetAsync("/_/cluster")).Body);
            (await node.Client.GetAsync("/_/health/ready")).MustBe(200);
        }
        await _cluster.DiagnoseAsync("A restore is unfinished", "kv restore --abandon");
    }

    private async Task<long[]> ResumedAsync(long[] before)
    {
        foreach (var client in Clients)
        {
            await Poll.UntilAsync("it resumes", async () => await client.TryGetAsync("visits") is ReadResult.Found);
            Assert.Equal(2, await client.GetAsync<long>("visits"));
        }
        var restored = (await _http.TryGetAsync("visits")).OrThrow()!.Revision;
        Assert.True(restored > before[0], $"revision {restored} follows {before[0]}");
        var after = await IssueAsync();
        Assert.All(before.Zip(after), pair => Assert.True(pair.Second > pair.First, $"{pair}"));
        return after;
    }

    /// <returns>A revision, a fencing token, and the positions in a saved and in a new sequence.</returns>
    private async Task<long[]> IssueAsync()
    {
        await using var lease = await _http.AcquireLockAsync("job");
        var written = (await _http.TrySetAsync("visits", Value.FromJson(100))).OrThrow("visits");
        return [written.Revision, lease.Token, await PushAsync("jobs/"), await PushAsync("new/")];

        async Task<long> PushAsync(string prefix) =>
            SequenceKeys.PositionOf(prefix, await _http.PushAsync(prefix, Value.FromText("later")))!.Value;
    }

    private async Task ReplaceClusterAsync()
    {
        await _cluster.KillAsync();
        foreach (var node in _cluster.Nodes) Directory.Delete(node.Data, recursive: true);
        await _cluster.StartAsync();
    }

    private async Task KvAsync(string words)
    {
        var run = await KvCommand.RunAsync(_cluster.Home, words);
        Assert.True(run.Code == 0, $"kv {words} ended with {run}");
    }
}
