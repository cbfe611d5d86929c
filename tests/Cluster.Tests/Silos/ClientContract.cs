using System.Text;
using OrleansKv.Client;
using OrleansKv.Cluster.Tests.Support;
using OrleansKv.TestingHost;

namespace OrleansKv.Cluster.Tests.Silos;

/// <summary>What every IKeyValueClient does on a real store. <see cref="ClientTests"/> runs it over Orleans.</summary>
public abstract class ClientContract
{
    private readonly CancellationTokenSource _limit = new(TimeSpan.FromSeconds(60));

    protected abstract IKeyValueClient Client { get; }

    [Fact]
    public async Task Values_are_set_read_compared_counted_touched_and_deleted()
    {
        var key = NewKey();
        var one = await Client.SetAsync(key, 40);
        Assert.Equal(one + 1, await Client.SetAsync(key, 41, ifRevision: one));
        await Assert.ThrowsAsync<ConditionFailedException>(() => Client.SetAsync(key, 0, ifRevision: one));
        Assert.Equal(42, await Client.IncrementAsync(key));
        Assert.True(await Client.TouchAsync(key, TimeSpan.FromHours(1)));
        var entry = await Client.FindAsync<int>(key);
        Assert.Equal(42, entry!.Value);
        Assert.NotNull(entry.ExpiresAt);
        Assert.True(await Client.DeleteAsync(key));
        Assert.False(await Client.DeleteAsync(key));
        Assert.False(await Client.TouchAsync(key, null));
        Assert.Null(await Client.GetStringAsync(key));
    }

    [Fact]
    public async Task The_same_idempotency_key_is_recognized_and_another_change_under_it_is_refused()
    {
        var (key, named) = (NewKey(), new WriteOptions { IdempotencyKey = "order-7" });
        var first = await Client.SetStringAsync(key, "v", named);
        Assert.Equal(first, await Client.SetStringAsync(key, "v", named));
        await Assert.ThrowsAsync<IdempotencyMismatchException>(() => Client.SetStringAsync(key, "w", named));
    }

    [Fact]
    public async Task A_lock_is_handed_to_its_waiter_and_lost_with_its_key()
    {
        var name = NewKey();
        var first = await Client.AcquireLockAsync(name, new() { Value = "first" });
        Assert.Null(await Client.TryAcquireLockAsync(name));
        var waiting = Client.AcquireLockAsync(name, null, _limit.Token);
        await Poll.UntilAsync("it waits", async () => await Client.ListAsync($"locks/{name}/waiter-").AnyAsync());
        Assert.Equal(new("first", first.Token), await Client.WatchLeaderAsync(name).FirstAsync(_limit.Token));
        await first.DisposeAsync();
        await using var second = await waiting;
        Assert.True(second.Token > first.Token);
        await Client.DeleteAsync($"locks/{name}/holder");
        await Poll.UntilAsync("it is lost", () => second.Lost.IsCancellationRequested);
    }

    [Fact]
    public async Task Concurrent_updates_lose_none()
    {
        var key = NewKey();
        await Task.WhenAll(Enumerable.Range(0, 8).Select(_ => Client.UpdateAsync<int>(key, n => n + 1)));
        Assert.Equal(8, await Client.GetAsync<int>(key));
    }

    [Fact]
    public async Task Keys_are_listed_in_order_with_and_without_their_values()
    {
        var prefix = NewKey();
        for (var i = 0; i < 40; i++) await Client.SetStringAsync($"{prefix}/{i:00}", $"{i}");
        var entries = await Client.ListAsync(prefix, values: true).ToListAsync();
        Assert.Equal(Enumerable.Range(0, 40).Select(i => $"{prefix}/{i:00}"), entries.Select(e => e.Key));
        Assert.Equal("7", Encoding.UTF8.GetString(entries[7].Value!.Bytes.Span));
        foreach (var bare in await Client.ListAsync(prefix).ToListAsync())
            Assert.Throws<InvalidOperationException>(() => bare.Value);

        var range = new KeyRange { Prefix = prefix, From = $"{prefix}/02", To = $"{prefix}/39", Descending = true };
        Assert.Equal(
            Enumerable.Reverse(entries[2..39]).Select(e => e.Key),
            await Client.ListRangeAsync(range, values: true).Select(e => e.Key).ToListAsync());
        Assert.Equal($"{prefix}/38", (await Client.TakeAsync(range))?.Key);
        Assert.Equal(36, await Client.CountAsync(range));
    }

    [Fact]
    public async Task A_batch_answers_each_of_its_operations()
    {
        var key = NewKey();
        var results = await Client.BatchAsync(
        [
            new BatchOperation.Increment(key, 5),
            new BatchOperation.Get(NewKey()),
            new BatchOperation.Delete(NewKey()),
        ]);
        var written = Assert.IsType<BatchResult.Written>(results[0]).Result;
        var sum = Assert.IsType<WriteResult.Committed>(written);
        Assert.Equal((true, 5), (sum.Created, sum.Number));
        Assert.Equal(new BatchResult.Read(new ReadResult.Absent()), results[1]);
        Assert.Equal(new BatchResult.Written(new WriteResult.ConditionFailed(null)), results[2]);
    }

    [Fact]
    public async Task The_operations_of_a_batch_on_one_key_are_carried_out_in_order()
    {
        var key = NewKey();
        var operations = Enumerable.Range(1, 20).SelectMany(n => new BatchOperation[]
        {
            new BatchOperation.Set(key, new(Encoding.UTF8.GetBytes($"{n}"), Value.Json)), new BatchOperation.Get(key),
        });
        var reads = (await Client.BatchAsync([.. operations])).OfType<BatchResult.Read>();
        Assert.Equal(
            Enumerable.Range(1, 20).Select(n => $"{n}"),
            reads.Select(read => Encoding.UTF8.GetString(((ReadResult.Found)read.Result).Value.Bytes.Span)));
    }

    /// <summary>The second operation on a key is sent after the answer to the first.</summary>
    [Fact]
    public async Task A_value_is_stored_as_it_was_when_the_call_was_made()
    {
        var (one, two) = (NewKey(), NewKey());
        var array = "before"u8.ToArray();
        var value = new Value(array, Value.Binary);
        var batch = Client.BatchAsync([new BatchOperation.Increment(one), new BatchOperation.Set(one, value)]);
        var set = Client.SetBytesAsync(two, array);
        array.AsSpan().Fill((byte)'x');
        await Task.WhenAll(batch, set);
        Assert.Equal(("before", "before"), (await Client.GetStringAsync(one), await Client.GetStringAsync(two)));
    }

    [Fact]
    public async Task A_canceled_call_ends_with_the_token_of_its_caller()
    {
        using var cancel = new CancellationTokenSource();
        await cancel.CancelAsync();
        var e = await Assert.ThrowsAnyAsync<OperationCanceledException>(
            () => Client.GetStringAsync(NewKey(), cancel.Token));
        Assert.Equal(cancel.Token, e.CancellationToken);
    }

    [Fact]
    public async Task A_watch_tells_what_is_there_and_then_every_change()
    {
        var prefix = NewKey() + "/";
        var first = await Client.SetAsync(prefix + "a", 1);
        await ReplicatedAsync(prefix + "a");
        await using var watch = Watch(prefix, new() { Snapshot = true });
        var put = Assert.IsType<StoreEvent.Put>(await NextAsync(watch));
        Assert.Equal((prefix + "a", first, "1"), (put.Key, put.Revision, TextOf(put)));
        Assert.IsType<StoreEvent.Synced>(await NextAsync(watch));
        await Client.SetAsync(prefix + "a", 2, new WriteOptions { TimeToLive = TimeSpan.FromHours(1) });
        await ReplicatedAsync(prefix + "a");
        put = Assert.IsType<StoreEvent.Put>(await NextAsync(watch));
        Assert.Equal((first + 1, "2"), (put.Revision, TextOf(put)));
        Assert.NotNull(put.ExpiresAt);
        await Client.DeleteAsync(prefix + "a");
        var deleted = Assert.IsType<StoreEvent.Deleted>(await NextAsync(watch));
        Assert.Equal((prefix + "a", first + 2), (deleted.Key, deleted.Revision));
    }

    [Fact]
    public async Task A_watch_goes_on_after_a_token_and_without_values_when_so_asked()
    {
        var prefix = NewKey() + "/";
        string token;
        await using (var first = Watch(prefix, new()))
        {
            token = Assert.IsType<StoreEvent.Ready>(await NextAsync(first)).Token!;
            await Client.SetAsync(prefix + "a", 1);
        }
        await using var second = Watch(prefix, new() { ResumeAfter = token, Values = false });
        var put = Assert.IsType<StoreEvent.Put>(await NextAsync(second));
        Assert.Equal((prefix + "a", null), (put.Key, put.Value));
    }

    [Fact]
    public async Task A_watch_that_cannot_go_on_says_so_and_tells_everything_anew()
    {
        var prefix = NewKey() + "/";
        await Client.SetAsync(prefix + "a", 1);
        await using var watch = Watch(prefix, new() { ResumeAfter = "nonsense" });
        Assert.IsType<StoreEvent.Resync>(await NextAsync(watch));
        Assert.Equal(prefix + "a", Assert.IsType<StoreEvent.Put>(await NextAsync(watch)).Key);
        Assert.IsType<StoreEvent.Synced>(await NextAsync(watch));
    }

    [Fact]
    public async Task A_watch_of_what_is_no_prefix_is_refused_and_a_canceled_one_ends()
    {
        var e = Assert.Throws<ArgumentException>(() => Watch(new string('x', 1025), new()));
        Assert.Equal("prefix", e.ParamName);
        using var cancel = new CancellationTokenSource();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(async () =>
        {
            await foreach (var _ in Client.WatchAsync(cancellationToken: cancel.Token))
                await cancel.CancelAsync();
        });
    }

    [Fact]
    public async Task A_watch_of_one_key_leaves_out_longer_keys()
    {
        var key = NewKey();
        await Client.SetAsync(key + "b", 1);
        await Client.SetAsync(key, 1);
        await ReplicatedAsync(key, key + "b");
        await using var watch = Client.WatchAsync<int>(key, new() { ExactKey = true, Snapshot = true })
            .GetAsyncEnumerator(_limit.Token);
        Assert.Equal(key, Assert.IsType<StoreEvent.Put<int>>(await NextAsync(watch)).Key);
        Assert.IsType<StoreEvent.Synced>(await NextAsync(watch));
        await Client.SetStringAsync(key + "c", "unreadable");
        await Client.DeleteAsync(key + "b");
        await ReplicatedAsync(key + "b", key + "c");
        await Client.DeleteAsync(key);
        Assert.Equal(key, Assert.IsType<StoreEvent.Deleted>(await NextAsync(watch)).Key);
        await Client.ClearAsync();
        Assert.IsType<StoreEvent.Cleared>(await NextAsync(watch));
        Assert.Equal("prefix", Assert.Throws<ArgumentException>(() => Watch("", new() { ExactKey = true })).ParamName);
    }

    [Fact]
    public async Task A_lease_writes_with_every_option()
    {
        var key = NewKey();
        await using var lease = await Client.AcquireLockAsync(key, _limit.Token);
        var once = WriteOptions.IfAbsent with
        {
            TimeToLive = TimeSpan.FromHours(1),
            IdempotencyKey = key,
            Deadline = Poll.Patience,
        };
        var revision = await lease.SetAsync(key, 1, once);
        Assert.Equal(revision, await lease.SetAsync(key, 1, once));
        Assert.NotNull((await Client.FindAsync<int>(key))!.ExpiresAt);
        await Assert.ThrowsAsync<ConditionFailedException>(() => lease.SetAsync(key, 2, ifRevision: revision + 1));
        await lease.SetAsync(key, 3, ifRevision: revision);
        var settled = new ReadOptions { Consistency = Consistency.Settled };
        Assert.Equal(3, Assert.Single(await Client.GetManyAsync<int>([key], settled))!.Value);
        await lease.DisposeAsync();
        await Assert.ThrowsAsync<LockLostException>(() => lease.SetAsync(key, 4, WriteOptions.IfExists));
    }

    /// <summary>Waits until every replica has the last write of these keys.</summary>
    protected virtual Task ReplicatedAsync(params string[] keys) => Task.CompletedTask;

    private static string NewKey() => $"key-{Guid.NewGuid():N}";

    private IAsyncEnumerator<StoreEvent> Watch(string prefix, WatchOptions options) =>
        Client.WatchAsync(prefix, options, _limit.Token).GetAsyncEnumerator();

    private static async Task<StoreEvent> NextAsync(IAsyncEnumerator<StoreEvent> watch)
    {
        Assert.True(await watch.MoveNextAsync());
        return watch.Current;
    }

    private static string TextOf(StoreEvent.Put put) => Encoding.UTF8.GetString(put.Value!.Bytes.Span);
}

[Collection(SiloCollection.Name)]
public sealed class HttpClientContract(SiloCluster cluster) : ClientContract, IAsyncLifetime
{
    protected override IKeyValueClient Client => cluster.Store.ClientOverHttp;

    public Task InitializeAsync() => cluster.MakeWholeAsync();

    public Task DisposeAsync() => Task.CompletedTask;

    protected override Task ReplicatedAsync(params string[] keys) => cluster.ReplicatedAsync(keys);
}

public sealed class InMemoryClientContract : ClientContract, IAsyncLifetime
{
    private InMemoryKeyValueClient? _client;

    protected override IKeyValueClient Client => _client!;

    public async Task InitializeAsync() => _client = await InMemoryKeyValueClient.StartAsync();

    public async Task DisposeAsync() => await _client!.DisposeAsync();
}
