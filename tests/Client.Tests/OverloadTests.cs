using OrleansKv.Client.Tests.Support;
using OrleansKv.TestingHost;

namespace OrleansKv.Client.Tests;

/// <summary>Every call takes the same options, and passes them on. docs/client.md, Options.</summary>
public sealed class OverloadTests
{
    private static readonly Value Text = Value.FromText("1");
    private static readonly KeyRange Range = new() { Prefix = "k" };

    [Fact]
    public async Task A_token_may_follow_the_required_arguments()
    {
        await using var cluster = await KvCluster.StartAsync();
        var (store, stop) = (cluster.Client(), new CancellationToken(canceled: true));
        var type = TypedCalls.InfoOf<int>(store);
        Func<Task>[] calls =
        [
            () => store.TryGetAsync("k", stop),
            () => store.TrySetAsync("k", 1, type, stop),
            () => store.TryDeleteAsync("k", stop),
            () => store.TryIncrementAsync("k", stop),
            () => store.TryIncrementAsync("k", 2, stop),
            () => store.TryTouchAsync("k", null, stop),
            () => store.TryPushAsync("k/", Text, stop),
            () => store.IncrementAsync("k", stop),
            () => store.UpdateAsync("k", n => n, type, stop),
            () => store.GetAndDeleteAsync("k", stop),
            () => store.AppendAsync("k", Text, stop),
            () => store.PushAsync("k/", Text, stop),
            () => store.RevertAsync("k", stop),
            () => store.BatchAsync([new BatchOperation.Get("k")], stop),
            () => store.ListPageAsync(new("k", null, 1), stop),
            () => store.DeleteRangeAsync(Range, stop),
            () => store.AcquireLockAsync("k", stop),
            () => store.TryAcquireLockAsync("k", stop),
            () => store.TryAcquireLockAsync("k", TimeSpan.FromHours(1), stop),
            () => store.RunWhileLeaderAsync("k", (_, _) => Task.CompletedTask, stop),
            async () => await store.ListAsync("k", stop).ToListAsync(),
            async () => await store.ListRangeAsync(Range, stop).ToListAsync(),
            async () => await store.WatchAsync("k", stop).FirstAsync(),
            async () => await store.WatchAsync<int>("k", stop).FirstAsync(),
            async () => await store.WatchAsync("k", type, stop).FirstAsync(),
        ];
        foreach (var call in calls) await Assert.ThrowsAnyAsync<OperationCanceledException>(() => call().Soon());
    }

    [Fact]
    public async Task Every_change_of_a_key_takes_a_revision()
    {
        await using var store = await InMemoryKeyValueClient.StartAsync();
        await using var lease = await store.AcquireLockAsync("lock");
        var type = TypedCalls.InfoOf<int>(store);
        Func<long, Task>[] calls =
        [
            at => store.SetAsync("k", 1, type, ifRevision: at),
            at => store.SetStringAsync("k", "v", ifRevision: at),
            at => store.SetBytesAsync("k", new byte[1], ifRevision: at),
            at => store.IncrementAsync("k", ifRevision: at),
            at => store.IncrementAsync("k", 2, ifRevision: at),
            at => store.AppendAsync("k", Text, ifRevision: at),
            at => store.GetAndDeleteAsync("k", ifRevision: at),
            at => lease.SetAsync("k", 1, ifRevision: at),
            at => lease.SetAsync("k", 1, type, ifRevision: at),
            async at => (await store.TrySetAsync("k", 1, ifRevision: at)).OrThrow("k"),
            async at => (await store.TrySetAsync("k", Text, ifRevision: at)).OrThrow("k"),
            async at => (await store.TrySetAsync("k", 1, type, ifRevision: at)).OrThrow("k"),
            async at => (await store.TryIncrementAsync("k", ifRevision: at)).OrThrow("k"),
            async at => (await store.TryTouchAsync("k", TimeSpan.FromHours(1), ifRevision: at)).OrThrow("k"),
            async at => (await store.TryDeleteAsync("k", ifRevision: at)).OrThrow("k"),
        ];
        foreach (var call in calls)
        {
            var revision = await store.SetStringAsync("k", "1");
            await Assert.ThrowsAsync<ConditionFailedException>(() => call(revision + 1));
            await call(revision);
            Assert.NotEqual(revision, (await store.FindAsync<Value>("k"))?.Revision);
        }
    }

    [Fact]
    public async Task Every_get_takes_read_options()
    {
        await using var cluster = await KvCluster.StartAsync();
        var (store, settled) = (cluster.Client(), new ReadOptions { Consistency = Consistency.Settled });
        var type = TypedCalls.InfoOf<int>(store);
        Func<Task>[] calls =
        [
            () => store.GetAsync<int>("k", settled),
            () => store.GetAsync("k", type, settled),
            () => store.FindAsync<int>("k", settled),
            () => store.FindAsync("k", type, settled),
            () => store.GetStringAsync("k", settled),
            () => store.GetBytesAsync("k", settled),
            () => store.GetManyAsync(["k"], settled),
            () => store.GetManyAsync<int>(["k"], settled),
            () => store.GetManyAsync(["k"], type, settled),
        ];
        foreach (var call in calls)
        {
            cluster.A.Requests.Clear();
            await call();
            Assert.Contains("consistency=settled", cluster.A.Requests.First().Target);
        }
    }
}
