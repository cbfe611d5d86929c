using OrleansKv.Client;
using OrleansKv.Cluster.Tests.Support;
using OrleansKv.Grains;

namespace OrleansKv.Cluster.Tests.Silos;

/// <summary>The calls on grains: what is not a success throws, and a call can be canceled.</summary>
[Collection(SiloCollection.Name)]
public sealed class GrainCallTests(SiloCluster cluster) : SiloTest(cluster)
{
    [Fact]
    public async Task A_change_that_is_not_committed_throws()
    {
        var key = Cluster.NewKey();
        var (grain, store) = (Cluster.Client.GetGrain<IKeyGrain>(key), Cluster.Client.GetStore());
        await Assert.ThrowsAsync<ConditionFailedException>(() => grain.UpdateAsync("v"));
        await Assert.ThrowsAsync<ConditionFailedException>(() => store.UpdateAsync(key, "v"));
        await grain.SetAsync("text");
        var e = await Assert.ThrowsAsync<IncrementRefusedException>(() => grain.IncrementAsync());
        Assert.Contains(key, e.Message, StringComparison.Ordinal);
        await Assert.ThrowsAsync<IncrementRefusedException>(() => store.IncrementAsync(key));
        Assert.Equal("text", await grain.GetTextAsync());
    }

    [Fact]
    public async Task An_update_keeps_the_expiry_and_the_media_type()
    {
        var (key, client) = (Cluster.NewKey(), Cluster.Store.Client);
        var (grain, store) = (Cluster.Client.GetGrain<IKeyGrain>(key), Cluster.Client.GetStore());
        await client.SetAsync(key, 1, new() { TimeToLive = TimeSpan.FromHours(1) });
        var expiry = Assert.NotNull((await grain.GetAsync()).ExpiresAt);

        await grain.UpdateAsync("2");
        await store.UpdateAsync(key, "3");
        await Assert.ThrowsAsync<ArgumentException>("value", () => grain.UpdateAsync("text"));

        var kept = (await client.TryGetAsync(key)).OrThrow()!;
        Assert.Equal((Value.FromJson(3), expiry), (kept.Value, kept.ExpiresAt));
    }

    [Theory]
    [InlineData("application/vnd.orleanskv.hash+json", "[]"), InlineData("application/ld+json", "text")]
    [InlineData("text/plain; charset=iso-8859-1", "é"), InlineData("text/plain; charset=utf-16", "e")]
    public async Task An_update_refuses_text_that_does_not_fit_the_media_type(string type, string text)
    {
        var (key, client) = (Cluster.NewKey(), Cluster.Store.Client);
        var stored = new Value("{}"u8.ToArray(), type);
        await client.SetAsync(key, stored);
        await Assert.ThrowsAsync<ArgumentException>("value", () => Cluster.Client.GetStore().UpdateAsync(key, text));
        Assert.Equal(stored, (await client.TryGetAsync(key)).OrThrow()!.Value);
    }

    [Fact]
    public async Task A_read_that_cannot_be_done_as_asked_throws()
    {
        var (key, client) = (Cluster.NewKey(), Cluster.Store.Client);
        await client.SetBytesAsync(key, new byte[] { 255 });
        await Assert.ThrowsAsync<InvalidDataException>(() => Cluster.Client.GetGrain<IKeyGrain>(key).GetTextAsync());
        await Assert.ThrowsAsync<ArgumentException>(
            () => client.TryGetAsync(key, new() { Consistency = Consistency.Local }));
    }

    [Fact]
    public async Task A_deletion_or_a_touch_says_whether_the_key_existed()
    {
        var key = Cluster.NewKey();
        var (grain, store) = (Cluster.Client.GetGrain<IKeyGrain>(key), Cluster.Client.GetStore());
        Assert.False(await grain.DeleteAsync());
        Assert.False(await store.TouchAsync(key, null));
        Assert.Equal(2, await grain.IncrementAsync(2));
        Assert.Equal(5, await store.IncrementAsync(key, 3));
        Assert.True(await grain.TouchAsync(DateTimeOffset.UtcNow.AddHours(1)));
        Assert.True(await store.DeleteAsync(key));
    }

    [Fact]
    public async Task EnsureCommitted_throws_for_an_uncommitted_result()
    {
        var grain = Cluster.Client.GetGrain<IKeyGrain>(Cluster.NewKey());
        var refused = await grain.TryUpdateAsync("v");
        Assert.Throws<ConditionFailedException>(() => refused.EnsureCommitted("k"));
        var written = await grain.TrySetAsync("v");
        Assert.Equal(written.Revision, written.EnsureCommitted("k"));
    }

    [Fact]
    public async Task Arguments_that_cannot_be_stored_are_refused_by_their_names()
    {
        var key = Cluster.NewKey();
        var (grain, store) = (Cluster.Client.GetGrain<IKeyGrain>(key), Cluster.Client.GetStore());
        var e = await Assert.ThrowsAsync<ArgumentException>(() => grain.SetAsync("half \ud800"));
        Assert.Equal("value", e.ParamName);
        e = await Assert.ThrowsAsync<ArgumentException>(() => store.SetAsync("half \ud800", "v"));
        Assert.Equal("key", e.ParamName);
        e = await Assert.ThrowsAsync<ArgumentException>(() => grain.TouchAsync(DateTimeOffset.UnixEpoch));
        Assert.Equal("expiresAt", e.ParamName);
        await Assert.ThrowsAsync<ArgumentNullException>(() => store.SetAsync(key, null!));
        await Assert.ThrowsAsync<ArgumentNullException>(() => store.GetTextAsync(null!));
        Assert.Null(await grain.GetTextAsync());
    }

    [Fact]
    public async Task A_call_that_is_canceled_before_it_begins_changes_nothing()
    {
        var key = Cluster.NewKey();
        var (grain, store) = (Cluster.Client.GetGrain<IKeyGrain>(key), Cluster.Client.GetStore());
        var stop = new CancellationToken(canceled: true);
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => grain.SetAsync("v", stop));
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => store.SetAsync(key, "v", stop));
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => store.GetTextAsync(key, stop));
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => store.ClearAsync(stop));
        Assert.Null(await grain.GetTextAsync());
    }

    [Fact]
    public async Task A_call_that_is_canceled_while_it_waits_ends()
    {
        using var stop = new CancellationTokenSource();
        var store = Cluster.Client.GetStore();
        var ready = await store.WatchAsync(new KeyWatch { Prefix = Cluster.NewKey() });
        var next = store.WatchAsync(
            new() { Prefix = Cluster.NewKey(), Token = ready.Events[^1].Token }, stop.Token);
        await stop.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => next);
    }

    [Theory]
    [InlineData(-60, WriteKind.NotApplied, null)]
    [InlineData(3600, WriteKind.Committed, "v")]
    public async Task A_change_is_not_applied_after_its_deadline(int seconds, WriteKind end, string? stored)
    {
        var (one, other) = (Cluster.NewKey(), Cluster.NewKey());
        var (grain, store) = (Cluster.Client.GetGrain<IKeyGrain>(one), Cluster.Client.GetStore());
        var deadline = DateTimeOffset.UtcNow.AddSeconds(seconds).ToUnixTimeMilliseconds();
        var change = new KeyChange { IdLow = 1, Value = "v"u8.ToArray(), Deadline = deadline };
        Assert.Equal(deadline, change.Repeated(TimeSpan.FromSeconds(1)).Deadline);
        Assert.Equal(end, (await grain.ChangeAsync(change)).Kind);
        Assert.Equal(end, (await store.ChangeAsync(other, change)).Kind);
        Assert.Equal((stored, stored), (await grain.GetTextAsync(), await store.GetTextAsync(other)));
    }
}
