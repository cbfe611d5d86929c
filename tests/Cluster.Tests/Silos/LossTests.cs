using System.Net;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using OrleansKv.Client;
using OrleansKv.Cluster.Tests.Support;
using OrleansKv.Grains;
using OrleansKv.TestingHost.Nodes;
using Xunit.Abstractions;

namespace OrleansKv.Cluster.Tests.Silos;

public sealed class LossTests(SiloCluster cluster, ITestOutputHelper output)
    : SiloTest(cluster), IClassFixture<SiloCluster>
{
    [Fact]
    public async Task A_lost_nodes_keys_are_served_at_the_first_attempt_by_the_others_and_no_other_key_notices()
    {
        var (lost, b, c) = (Cluster.Nodes[0], Cluster.Nodes[1], Cluster.Nodes[2]);
        var keys = Enumerable.Range(0, 10).Select(_ => Cluster.NewKey(lost.Id)).ToArray();
        foreach (var key in keys) await lost.SetThroughGrainAsync(key, "before");
        using var stop = new CancellationTokenSource();
        var traffic = new[] { b, c }
            .Select(node => WriteUntilAsync(node, Cluster.NewKey(node.Id), stop.Token)).ToArray();

        await Cluster.KillAsync(lost);
        var watch = System.Diagnostics.Stopwatch.StartNew();
        await Task.WhenAll(keys.Select(async (key, i) =>
        {
            var (one, other) = i % 2 == 0 ? (b, c) : (c, b);
            Assert.Equal("before", await one.TextAsync(key));
            Assert.Equal(new WriteResult.Committed(3, false), await other.SetAsync(key, "after"));
            Assert.Equal("after", await one.TextAsync(key));
        })).Soon();
        output.WriteLine($"{keys.Length} keys read and written after {watch.ElapsedMilliseconds} ms");

        await stop.CancelAsync();
        foreach (var count in await Task.WhenAll(traffic)) Assert.True(count > 0);
    }

    [Fact, Tier(2)]
    public async Task A_busy_client_sends_changes_to_their_owners_and_follows_one_that_fails_and_returns()
    {
        var ofChanges = Cluster.Nodes.Select(node => Cluster.NewKey(node.Id)).ToArray();
        var ofTransactions = Cluster.Nodes.Select(node => Cluster.NewKey(node.Id)).ToArray();
        string[] keys = [.. ofChanges, .. ofTransactions];
        var rounds = 0;
        Func<Task>[] faults = [Cluster.Store.B.CutOffAsync, Cluster.Store.C.KillAsync];
        await Poll.UntilAsync("each change goes to its owner", GoToOwnersAsync);
        foreach (var fault in faults)
        {
            await fault();
            Assert.False(await GoToOwnersAsync());
            await Cluster.MakeWholeAsync();
            await Poll.UntilAsync("each change goes to its owner again", GoToOwnersAsync);
        }
        foreach (var key in keys) Assert.Equal($"{rounds}", await Cluster.Store.Client.GetStringAsync(key));

        async Task<bool> GoToOwnersAsync()
        {
            for (var i = 0; i < 10; i++, rounds++)
                await Task.WhenAll(keys.Select(IncrementAsync));
            return keys.All(key => Cluster.Gateways[key] == Cluster.Owner(key).Id);
        }

        Task IncrementAsync(string key)
        {
            if (ofChanges.Contains(key)) return Cluster.Store.Client.IncrementAsync(key);
            return Cluster.Store.Client.TransactAsync(new Transaction().Then(new BatchOperation.Increment(key)));
        }
    }

    [Fact]
    public async Task A_node_that_prepares_to_stop_owns_no_keys_while_its_silo_is_still_active()
    {
        var (leaving, b, c) = (Cluster.Nodes[1], Cluster.Nodes[0], Cluster.Nodes[2]);
        var keys = Enumerable.Range(0, 10).Select(_ => Cluster.NewKey(leaving.Id)).ToArray();
        foreach (var key in keys) await leaving.SetThroughGrainAsync(key, "before");

        await leaving.Host.PrepareToStopAsync();

        foreach (var key in keys)
        {
            var owner = b.OwnerOf(key);
            Assert.NotEqual(leaving.Id, owner);
            Assert.All(new[] { leaving, c }, node => Assert.Equal(owner, node.OwnerOf(key)));
            foreach (var (node, text) in new[] { (b, "1"), (leaving, "2"), (c, "3") })
            {
                Assert.IsType<WriteResult.Committed>(await node.SetAsync(key, text));
                Assert.Equal(text, await leaving.TextAsync(key));
            }
            Assert.Contains(await Cluster.ActivationsAsync(key), node => node.Id == owner);
        }
        await Cluster.KillAsync(leaving);
    }

    [Fact]
    public async Task Only_the_lost_nodes_grains_move()
    {
        var (lost, b, c) = (Cluster.Nodes[2], Cluster.Nodes[0], Cluster.Nodes[1]);
        var keys = Enumerable.Range(0, 24).Select(_ => Cluster.NewKey()).ToArray();
        foreach (var key in keys) await b.SetThroughGrainAsync(key, "before");

        await Cluster.KillAsync(lost);
        await Task.WhenAll(b.SeesAsync(b.Id, c.Id), c.SeesAsync(b.Id, c.Id));

        foreach (var key in keys)
        {
            await c.SetThroughGrainAsync(key, "after");
            var now = Assert.Single(await Cluster.ActivationsAsync(key));
            if (Cluster.Owner(key) != lost) Assert.Equal(Cluster.Owner(key), now);
            Assert.Equal(b.OwnerOf(key), now.Id);
        }
    }

    [Fact]
    public async Task The_verdict_of_Orleans_alone_moves_a_key_until_the_silo_has_joined_again()
    {
        var (dead, b, c) = (Cluster.Nodes[0], Cluster.Nodes[1], Cluster.Nodes[2]);
        var key = Cluster.NewKey(dead.Id);
        Assert.Equal(dead.Id, await ProposerAsync(b, key));

        await Cluster.KillSiloAsync(dead);
        await Cluster.AgreeOnOwnersAsync(b.Id, c.Id);

        Assert.All(b.Host.Replicas.Links, link => Assert.True(link.IsVoting));
        foreach (var node in Cluster.Nodes) Assert.Equal(c.OwnerOf(key), await ProposerAsync(node, key));
        Assert.Equal(c.OwnerOf(key), Assert.Single(await Cluster.ActivationsAsync(key)).Id);

        await Cluster.MakeWholeAsync();
        foreach (var node in Cluster.Nodes) Assert.Equal(dead.Id, await ProposerAsync(node, key));
    }

    [Fact]
    public async Task Calls_of_the_grains_are_applied_once_and_answered_when_a_node_is_lost()
    {
        var keys = Cluster.Nodes.Select(n => Cluster.NewKey(n.Id)).ToArray();
        using var stop = new CancellationTokenSource();
        var counting = Task.WhenAll(keys.Select(async key =>
        {
            var (grain, store, sum) = (Cluster.Client.GetGrain<IKeyGrain>(key), Cluster.Client.GetStore(), 0);
            for (var after = 0; after < 10; after += stop.IsCancellationRequested ? 1 : 0)
            {
                Assert.Equal(++sum, await grain.IncrementAsync());
                Assert.Equal(++sum, await store.IncrementAsync(key));
                Assert.Equal($"{sum}", await grain.GetTextAsync());
            }
        }));
        await Poll.UntilAsync("they count", async () => await Cluster.Nodes[0].TextAsync(keys[1]) is not null);

        await Cluster.KillAsync(Cluster.Nodes[1]);
        await stop.CancelAsync();

        await counting.Soon();
    }

    [Theory]
    [InlineData(true), InlineData(false)]
    public async Task A_node_that_comes_back_with_its_disk_catches_up_and_agrees(bool isKilled)
    {
        var (store, lost) = (Cluster.Store, Cluster.Store.A);
        var keys = Cluster.Nodes
            .SelectMany(n => Enumerable.Range(0, 5).Select(_ => Cluster.NewKey(n.Id))).ToArray();
        foreach (var key in keys) await store.Client.SetStringAsync(key, "before");
        await (isKilled ? lost.KillAsync() : lost.StopAsync());
        Assert.DoesNotContain(lost, keys.Select(store.OwnerOf));
        Assert.Equal("Dead", (await store.ClientOverHttp.GetStatusAsync()).Nodes[0].Membership?.Status);
        foreach (var key in keys[..^1]) await store.Client.SetStringAsync(key, "after");
        await store.ClientOverHttp.DeleteAsync(keys[^1]);

        await lost.RestartAsync();
        await store.WaitUntilReplicasAgreeAsync();

        foreach (var key in keys[..^1]) Assert.Equal("after", await lost.GetLocalStringAsync(key));
        Assert.Null(await lost.GetLocalStringAsync(keys[^1]));
        Assert.Equal(lost, store.OwnerOf(keys[0]));
        var silo = (await store.Client.GetStatusAsync()).Nodes[0].Membership;
        Assert.Equal(new("Active", $"{Cluster.Nodes[0].Silo!.SiloAddress}", store.Gateways[0]), silo);
        Assert.IsType<WriteResult.Committed>(await Cluster.Nodes[0].SetAsync(keys[0], "by the one that is back"));
        Assert.Equal("by the one that is back", await Cluster.Nodes[1].TextAsync(keys[0]));
    }

    /// <summary>Its silo stays active, and each client meets it: one of the three is its gateway.</summary>
    [Fact]
    public async Task Clients_and_keys_leave_a_node_that_is_cut_off()
    {
        var store = Cluster.Store;
        using var http = new HttpClient();
        foreach (var node in store.Nodes)
        {
            var key = Cluster.NewKey(NodeId.Parse(node.Name));
            await node.CutOffAsync();

            Assert.NotEqual(node, store.OwnerOf(key));
            Assert.Equal(1, await store.Client.IncrementAsync(key));
            Assert.Equal(2, await store.ClientOverHttp.IncrementAsync(key));
            Assert.Equal(3, await store.Grains.GetGrain<IKeyGrain>(key).IncrementAsync());
            Assert.Equal(HttpStatusCode.ServiceUnavailable, (await http.GetAsync(node.Url + key)).StatusCode);
            Assert.Null(await node.GetLocalStringAsync(key));
            var difference = ReplicaComparison.Difference([.. Cluster.Nodes.Select(each => each.Inner)]);
            Assert.Contains($"{node}, which is cut off, has", difference);

            await node.HealAsync();
            Assert.Equal(node, store.OwnerOf(key));
        }
        await store.WaitUntilReplicasAgreeAsync();
    }

    [Theory]
    [InlineData(true), InlineData(false)]
    public async Task A_write_whose_answers_are_lost_is_applied_once(bool isOverHttp)
    {
        var (store, key) = (Cluster.Store, $"a b/{Cluster.NewKey()}");
        var client = isOverHttp ? store.ClientOverHttp : store.Client;
        Func<Task>[] writes =
        [
            () => client.SetAsync(key, 1),
            () => client.IncrementAsync(key),
            () => client.BatchAsync([new BatchOperation.Increment(key)]),
            () => client.UpdateManyAsync([key], draft => draft.Set(key, draft.Get<int>(key) + 1)),
        ];
        foreach (var write in writes)
        {
            var before = store.LostAnswers;
            store.LoseAnswers(key);
            await client.SetAsync(key + "2", await client.GetManyAsync<int>([key]));
            Assert.Equal(before, store.LostAnswers);
            await write();
            Assert.Equal(before + 1, store.LostAnswers);
        }
        store.LoseAnswers(key, int.MaxValue);
        await Assert.ThrowsAsync<OutcomeUnknownException>(() => client.IncrementAsync(key));
        store.LoseAnswers(key, 0);
        Assert.Equal(6, await client.IncrementAsync(key));
    }

    [Theory]
    [InlineData(true), InlineData(false)]
    public async Task Calls_on_a_queue_whose_answers_are_lost_are_applied_once(bool isOverHttp)
    {
        var (store, queue, value) = (Cluster.Store, $"{Cluster.NewKey()}/", Value.FromText("job"));
        var client = isOverHttp ? store.ClientOverHttp : store.Client;
        await LosingAsync(() => client.PushAsync(queue, value));
        await LosingAsync(() => client.TransactAsync(new Transaction().Then(new BatchOperation.Push(queue, value))));

        var first = (await LosingAsync(() => client.ClaimAsync(queue)))!;
        Assert.True(await LosingAsync(() => client.ExtendAsync(first.Receipt, TimeSpan.FromHours(1))));
        Assert.True(await LosingAsync(() => client.AckAsync(first.Receipt)));

        // The retry of this claim finds the queue empty.
        var second = (await LosingAsync(() => client.ClaimAsync(queue, new() { MaxAttempts = 1 })))!;
        Assert.True(await LosingAsync(() => client.NackAsync(second.Receipt)));
        var letter = await client.ListDeadLettersAsync(queue).SingleAsync();
        Assert.True(await LosingAsync(() => client.RetryDeadLetterAsync(queue, letter.Id)));

        var third = (await LosingAsync(() => client.ClaimAsync(queue, new() { Wait = Poll.Patience })))!;
        await LosingAsync(() => client.TransactAsync(new Transaction().Then(new BatchOperation.Ack(third.Receipt))));
        Assert.Equal([1, 2, 2], new[] { first, second, third }.Select(job => SequenceKeys.PositionOf(queue, job.Key)));
        Assert.Empty(await client.ListAsync(queue).ToListAsync());

        async Task<T> LosingAsync<T>(Func<Task<T>> call)
        {
            var before = store.LostAnswers;
            store.LoseAnswers(queue);
            var result = await call();
            Assert.Equal(before + 1, store.LostAnswers);
            return result;
        }
    }

    [Fact, Tier(2)]
    public async Task A_client_returns_to_gateways_that_have_refused_it_when_its_own_loses_the_majority()
    {
        var (store, key) = (Cluster.Store, Cluster.NewKey());
        await Task.WhenAll(store.B.KillAsync(), store.C.KillAsync());
        Assert.IsType<ReadResult.Unavailable>(await store.Client.TryGetAsync(key, new() { Deadline = new(0, 0, 2) }));
        await Cluster.MakeWholeAsync();

        await store.A.CutOffAsync();

        Assert.Equal(1, await store.Client.IncrementAsync(key));
    }

    [Fact, Tier(2)]
    public async Task A_write_that_finds_no_gateway_is_not_applied_and_the_data_outlasts_all_nodes()
    {
        var (store, key) = (Cluster.Store, Cluster.NewKey());
        await store.Client.SetStringAsync(key, "before");
        // It makes one attempt, so that the test need not wait for a deadline.
        var builder = Host.CreateEmptyApplicationBuilder(new());
        builder.Services.AddOrleansKvGrainClient(
            orleans => orleans.UseGateways([.. store.Gateways]),
            o => o.Retry.FirstPause = o.Retry.LongestPause = TimeSpan.FromHours(1));
        using var host = builder.Build();
        await host.StartAsync();
        var client = host.Services.GetRequiredService<IKeyValueClient>();
        foreach (var node in store.Nodes) await node.KillAsync();
        await Poll.UntilAsync("the client has lost its connections", async () =>
            await client.TryGetAsync(key) is ReadResult.Unavailable { Reason: var reason }
            && reason.Contains("no gateway accepts", StringComparison.Ordinal));

        await Assert.ThrowsAsync<ChangeNotAppliedException>(() => client.SetStringAsync(key, "after"));
        await host.StopAsync();

        await Cluster.MakeWholeAsync();
        Assert.Equal("before", await store.Client.GetStringAsync(key));
    }

    [Fact]
    public async Task Without_a_majority_every_request_ends_and_claims_nothing()
    {
        var last = Cluster.Nodes[2];
        var keys = Cluster.Nodes.Select(n => Cluster.NewKey(n.Id)).ToArray();
        foreach (var key in keys) await last.SetAsync(key, "before");
        await Task.WhenAll(Cluster.Nodes.Where(n => n != last).Select(Cluster.KillAsync));

        var watch = System.Diagnostics.Stopwatch.StartNew();
        await Task.WhenAll(keys.Select(async key =>
        {
            var read = last.Store.GetAsync(Key.From(key), Consistency.Linearizable, CancellationToken.None);
            var written = last.SetAsync(key, "after");
            Assert.IsType<ReadResult.Unavailable>(await read);
            Assert.True(await written is WriteResult.NotApplied or WriteResult.Unknown);
        })).Soon();
        output.WriteLine($"all had ended after {watch.ElapsedMilliseconds} ms");

        await Cluster.MakeWholeAsync();
        foreach (var key in keys) Assert.True(await last.TextAsync(key) is "before" or "after");
    }

    /// <summary>The stored ballot does not show it: any node may repair the key under a ballot of its own.</summary>
    /// <returns>The node whose grain was given a put.</returns>
    private async Task<NodeId> ProposerAsync(SiloNode at, string key)
    {
        await at.SetAsync(key, "first"); // the first change at an owner has no grain
        var put = Change.Set(StoreText.NewId(), StoreText.Of("v"));
        Assert.IsType<WriteResult.Committed>(await at.ChangeAsync(key, put));
        await Poll.UntilAsync("a grain is given the put", () => Cluster.Proposers.ContainsKey(put.Id));
        return Cluster.Proposers[put.Id];
    }

    /// <returns>How many changes were committed; every one was.</returns>
    private static async Task<int> WriteUntilAsync(SiloNode node, string key, CancellationToken stop)
    {
        var count = 0;
        for (; !stop.IsCancellationRequested; count++)
        {
            Assert.IsType<WriteResult.Committed>(await node.SetAsync(key, $"{count}"));
            Assert.Equal($"{count}", await node.TextAsync(key));
        }
        return count;
    }
}
