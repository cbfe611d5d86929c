using Microsoft.Extensions.Caching.Distributed;
using Microsoft.Extensions.DependencyInjection;
using OrleansKv.Client;
using OrleansKv.Cluster.Tests.Support;
using OrleansKv.Grains;

namespace OrleansKv.Cluster.Tests.Silos;

/// <summary>IKeyValueClient over the Orleans client, on real silos.</summary>
[Collection(SiloCollection.Name)]
public sealed class ClientTests(SiloCluster cluster) : ClientContract, IAsyncLifetime
{
    private readonly ServiceProvider _services = new ServiceCollection()
        .AddLogging()
        .AddSingleton<IGrainFactory>(_ => cluster.Client)
        .AddOrleansKvGrainClient()
        .AddOrleansKvDistributedCache(o => o.Deadline = Poll.Patience)
        .BuildServiceProvider();

    protected override IKeyValueClient Client => _services.GetRequiredService<IKeyValueClient>();

    private SiloCluster Cluster => cluster;

    [Fact]
    public async Task A_clear_deletes_everything_and_sent_again_nothing_that_came_after_it()
    {
        var (key, store) = (Cluster.NewKey(), Cluster.Client.GetStore());
        await Client.SetStringAsync(key, "v");
        await Client.ClearAsync();
        Assert.Null(await Client.GetStringAsync(key));
        var epoch = (await store.BeginClearAsync()).EnsureCommitted("*");
        (await store.ClearEpochAsync(epoch)).EnsureCommitted("*");
        await Client.SetStringAsync(key, "later");
        (await store.ClearEpochAsync(epoch)).EnsureCommitted("*"); // as Orleans does after a broken connection
        Assert.Equal("later", await Client.GetStringAsync(key));
    }

    [Fact]
    public async Task A_clear_is_a_line_of_the_audit_log()
    {
        Func<Task>[] clears = [() => Client.ClearAsync(), () => Cluster.Client.GetStore().ClearAsync()];
        foreach (var clear in clears)
        {
            Cluster.Log.Audit.Clear();
            await clear();
            Assert.Contains("Requested by an Orleans client: clear", Cluster.Log.Audit);
        }
    }

    [Fact]
    public async Task What_a_batch_has_not_begun_by_its_deadline_is_not_applied()
    {
        var key = Cluster.NewKey();
        var operations = Enumerable.Repeat(new BatchOperation.Increment(key), 1000).ToArray();
        var results = await Client.BatchAsync(operations, TimeSpan.FromMilliseconds(50));
        var writes = results.Select(result => Assert.IsType<BatchResult.Written>(result).Result).ToList();
        Assert.IsType<WriteResult.NotApplied>(writes[^1]);
        // The one in progress at the deadline may have been applied.
        var applied = writes.Count(write => write is WriteResult.Committed);
        var unknown = writes.Count(write => write is WriteResult.Unknown);
        Assert.InRange(unknown, 0, 1);
        Assert.InRange(await Client.GetAsync<int>(key), applied, applied + unknown);
    }

    [Fact]
    public async Task The_status_names_all_nodes()
    {
        var status = await Client.GetStatusAsync();
        Assert.True(status.Ready);
        Assert.Equal(["A", "B", "C"], status.Nodes.Select(n => n.Node));
        Assert.NotNull(status.FeatureLevel); // it has the members that it has over HTTP
    }

    [Fact]
    public async Task The_cache_works_over_Orleans_too()
    {
        var (cache, key) = (_services.GetRequiredService<IDistributedCache>(), Cluster.NewKey());
        var sliding = new DistributedCacheEntryOptions { SlidingExpiration = TimeSpan.FromMinutes(5) };
        await cache.SetStringAsync(key, "v", sliding);
        Assert.Equal("v", await cache.GetStringAsync(key));
        await cache.RemoveAsync(key);
        Assert.Null(await cache.GetStringAsync(key));
    }

    public Task InitializeAsync() => cluster.MakeWholeAsync();

    public Task DisposeAsync() => _services.DisposeAsync().AsTask();

    protected override Task ReplicatedAsync(params string[] keys) => cluster.ReplicatedAsync(keys);
}
