using System.Diagnostics;
using OrleansKv.Client;
using Xunit.Abstractions;

namespace OrleansKv.Processes;

/// <summary>The locks and elections of the .NET client on real nodes.</summary>
[Collection(BareCollection.Name)]
[Tier(2)]
public sealed class LockTests(BareCluster shared, ITestOutputHelper output) : ClusterTest(output)
{
    private int _requests;

    [LongFact]
    public async Task A_hundred_waiters_get_the_lock_once_each_and_in_order()
    {
        using var store = Client((await WholeAsync(shared)).Nodes);
        var first = await store.AcquireLockAsync("job");
        var (served, waiters) = (new List<(int Waiter, long Token)>(), new List<Task>());
        async Task WaitAsync(int i)
        {
            await using var lease = await store.AcquireLockAsync("job");
            served.Add((i, lease.Token));
        }
        for (var i = 0; i < 100; i++)
        {
            waiters.Add(WaitAsync(i));
            await WaitersAsync(store, i + 1);
        }
        var (before, start) = (_requests, Stopwatch.GetTimestamp());
        await first.DisposeAsync();
        await Task.WhenAll(waiters).Soon();
        var each = (_requests - before) / 100.0;
        Print($"A hand-over: {each} requests, {Stopwatch.GetElapsedTime(start).TotalMilliseconds / 100:0.0} ms");
        Assert.Equal(Enumerable.Range(0, 100), served.Select(turn => turn.Waiter));
        Assert.Equal(served.Select(turn => turn.Token).Distinct().Order(), served.Select(turn => turn.Token));
        Assert.InRange(each, 3, 30); // on a slow machine, the waiters renew their places more often
    }

    [Fact]
    public async Task An_observer_sees_each_leader_and_a_clear_ends_the_leadership()
    {
        using var store = Client((await WholeAsync(shared)).Nodes);
        using var limit = new CancellationTokenSource(Poll.Patience);
        await using var leaders = store.WatchLeaderAsync("job", limit.Token).GetAsyncEnumerator();
        async Task<LockHolder?> NextAsync() => await leaders.MoveNextAsync() ? leaders.Current : null;
        Assert.Null(await NextAsync());
        await using var first = await store.AcquireLockAsync("job", new() { Value = "a" });
        Assert.Equal(new("a", first.Token), await NextAsync());
        await store.ClearAsync();
        Assert.Null(await NextAsync());
        await Poll.UntilAsync("the leader notices the clear", () => first.Lost.IsCancellationRequested);
        await using var second = await store.AcquireLockAsync("job", new() { Value = "b" });
        Assert.Equal(new("b", second.Token), await NextAsync());
        Assert.True(second.Token > first.Token);
    }

    [LongFact]
    public async Task A_waiter_gets_the_lock_whichever_node_is_killed()
    {
        var cluster = await WholeAsync(shared);
        var times = new List<double>();
        foreach (var node in cluster.Nodes.Concat(cluster.Nodes))
        {
            using var store = await ClientAtAsync(cluster, node);
            var held = await store.AcquireLockAsync("job");
            var waiting = store.AcquireLockAsync("job");
            await WaitersAsync(store, 1);
            var start = Stopwatch.GetTimestamp();
            var killing = node.KillAsync();
            await held.DisposeAsync();
            await using (await waiting.Soon()) times.Add(Stopwatch.GetElapsedTime(start).TotalMilliseconds);
            await killing;
            await cluster.BringBackAsync(node);
        }
        Print($"From the kill to the next holder, in ms: {string.Join(", ", times.Select(ms => $"{ms:0}"))}");
    }

    [LongFact]
    public async Task A_thousand_holders_that_are_paused_past_their_lease_know_it_and_are_fenced()
    {
        using var store = Client((await WholeAsync(shared)).Nodes);
        var paused = new LockOptions { TimeToLive = TimeSpan.FromSeconds(4), TimeProvider = new NoTimers() };
        await Parallel.ForAsync(0, 1000, new ParallelOptions { MaxDegreeOfParallelism = 100 }, async (i, stop) =>
        {
            var old = await store.AcquireLockAsync($"job/{i}", paused, stop);
            var revision = await store.SetAsync($"data/{i}", old.Token, cancellationToken: stop);
            await using var next = await store.AcquireLockAsync($"job/{i}", null, stop);
            Assert.True(old.Lost.IsCancellationRequested);
            Assert.True(old.Token < next.Token);
            await store.SetAsync($"data/{i}", next.Token, ifRevision: revision, stop);
            Assert.IsType<WriteResult.ConditionFailed>(
                await store.TrySetAsync($"data/{i}", old.Token, WriteOptions.IfRevision(revision), stop));
            await old.DisposeAsync();
            Assert.Equal(next.Token, (await store.GetLeaderAsync($"job/{i}", stop))!.Token);
        });
    }

    [LongFact]
    public async Task A_lease_outlasts_a_node_that_hangs()
    {
        var cluster = await WholeAsync(shared);
        foreach (var node in cluster.Nodes)
        {
            using var store = await ClientAtAsync(cluster, node);
            await using var lease = await store.AcquireLockAsync("job", new() { TimeToLive = TimeSpan.FromSeconds(6) });
            node.Pause();
            var start = Stopwatch.GetTimestamp();
            await Poll.UntilAsync(
                "the lease would have expired",
                () => lease.Lost.IsCancellationRequested || Stopwatch.GetElapsedTime(start).TotalSeconds > 7);
            node.Resume();
            Assert.False(lease.Lost.IsCancellationRequested);
            await lease.DisposeAsync();
            await Poll.UntilAsync("it serves", async () => (await node.Client.ClearAsync()).IsSuccess);
        }
    }

    private static Task<TimeSpan> WaitersAsync(IKeyValueClient store, int count) => Poll.UntilAsync(
        $"{count} wait", async () => await store.ListAsync("locks/job/waiter-").CountAsync() == count);

    /// <summary>A client of all nodes that uses this one: a client starts with a random node.</summary>
    private async Task<HttpKeyValueClient> ClientAtAsync(LocalCluster cluster, Node node)
    {
        while (true)
        {
            var client = Client(cluster.Nodes);
            if ((await client.GetStatusAsync()).Node == node.Name) return client;
            client.Dispose();
        }
    }

    private HttpKeyValueClient Client(IEnumerable<Node> nodes)
    {
        var options = new OrleansKvHttpOptions { CreateHandler = () => new Counting(this) };
        foreach (var node in nodes) options.Nodes.Add(node.Http);
        return new(options);
    }

    /// <summary>Time passes, but no timer runs, as in a process that is stopped.</summary>
    private sealed class NoTimers : TimeProvider
    {
        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
            base.CreateTimer(_ => { }, null, dueTime, period);
    }

    private sealed class Counting(LockTests test) : DelegatingHandler(new SocketsHttpHandler { UseProxy = false })
    {
        protected override Task<HttpResponseMessage> SendAsync(
            HttpRequestMessage request, CancellationToken cancellationToken)
        {
            Interlocked.Increment(ref test._requests);
            return base.SendAsync(request, cancellationToken);
        }
    }
}
