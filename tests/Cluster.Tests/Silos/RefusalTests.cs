using OrleansKv.Cluster.Tests.Support;
using OrleansKv.Grains;

namespace OrleansKv.Cluster.Tests.Silos;

[Collection(SiloCollection.Name)]
public sealed class RefusalTests(SiloCluster cluster) : SiloTest(cluster)
{
    private static readonly string TooLong = new('k', Limits.KeyBytes + 1);

    [Fact]
    public async Task A_text_that_is_no_key_is_refused_by_the_store_grain_with_the_reason()
    {
        var store = Cluster.Client.GetStore();
        var error = await Assert.ThrowsAsync<ArgumentException>(() => store.GetAsync(TooLong));
        Assert.Contains("longer than 1024 bytes", error.Message, StringComparison.Ordinal);
        error = await Assert.ThrowsAsync<ArgumentException>(() => store.SetAsync("", "value"));
        Assert.Contains("The key is empty", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_text_that_is_no_key_is_refused_by_its_grain_with_the_reason()
    {
        var grain = Cluster.Client.GetGrain<IKeyGrain>(TooLong);
        var error = await Assert.ThrowsAsync<ArgumentException>(() => grain.GetAsync());
        Assert.Contains("longer than 1024 bytes", error.Message, StringComparison.Ordinal);
        await Assert.ThrowsAsync<ArgumentException>(() => grain.SetAsync("value"));
    }

    /// <summary>The other nodes would close their streams to this one.</summary>
    [Fact]
    public async Task A_prefix_or_cursor_that_is_too_long_does_not_reach_the_other_nodes()
    {
        var store = Cluster.Client.GetStore();
        await Assert.ThrowsAsync<ArgumentException>(() => store.ListAsync("a", TooLong, 1, false, default));
        await Assert.ThrowsAsync<ArgumentException>(
            () => store.WatchAsync(new() { Prefix = TooLong, Snapshot = true }, default));
    }

    /// <summary>docs/internals/protocol/deletion.md, rule R51.</summary>
    [Fact]
    public async Task What_belongs_to_the_store_is_out_of_reach_of_Orleans_clients()
    {
        const string Name = "_/membership/orleanskv";
        var (store, grain) = (Cluster.Client.GetStore(), Cluster.Client.GetGrain<IKeyGrain>(Name));
        await Assert.ThrowsAsync<ArgumentException>(() => store.GetAsync(Name));
        await Assert.ThrowsAsync<ArgumentException>(() => store.SetAsync(Name, "value"));
        await Assert.ThrowsAsync<ArgumentException>(() => grain.GetAsync());
        await Assert.ThrowsAsync<ArgumentException>(() => grain.SetAsync("value"));
    }

    [Fact]
    public async Task The_keys_of_an_application_have_grains_that_only_nodes_can_call()
    {
        var node = Cluster.Nodes[0].Host;
        foreach (var owner in Cluster.Nodes)
        {
            var key = Enumerable.Range(0, 1000).Select(i => Key.From($"{i}"))
                .First(plain => Cluster.Owner($"_/apps/shop/{plain}") == owner);
            var change = Change.Set(node.Ids.Next(), Value.FromText("v"));
            Assert.IsType<Outcome.Committed>(
                await node.Store.ChangeAsync(Applications.Stored("shop", key), change, default));
            var grain = Cluster.Client.GetGrain<IKeyGrain>($"_/apps/shop/{key}");
            await Assert.ThrowsAsync<ArgumentException>(() => grain.GetAsync());
            await Assert.ThrowsAsync<ArgumentException>(() => grain.SetAsync("value"));
        }
    }

    [Fact]
    public async Task A_value_over_its_limit_is_refused_with_the_reason()
    {
        var change = new KeyChange { IdHigh = 1, IdLow = 1, Value = new byte[Limits.ValueBytes + 1] };
        var key = Cluster.NewKey();
        var error = await Assert.ThrowsAsync<ArgumentException>(
            () => Cluster.Client.GetStore().ChangeAsync(key, change));
        Assert.Contains("longer than 1048576 bytes", error.Message, StringComparison.Ordinal);
        await Assert.ThrowsAsync<ArgumentException>(
            () => Cluster.Client.GetGrain<IKeyGrain>(key).ChangeAsync(change));
        Assert.Null(await Cluster.Nodes[0].TextAsync(key));
    }

    [Theory]
    [InlineData(200, 0, 0, "")]
    [InlineData(0, -1, 0, "")]
    [InlineData(0, 0, -1, "")]
    [InlineData(0, 0, long.MaxValue, "")]
    [InlineData(0, 0, 0, "longest")]
    public async Task A_change_that_the_store_does_not_take_is_refused(
        byte condition, long revision, long expiresAt, string mediaType)
    {
        var change = new KeyChange
        {
            IdHigh = 1,
            IdLow = 2,
            Value = [1],
            Condition = condition,
            ConditionRevision = revision,
            ExpiresAt = expiresAt,
            ContentType = mediaType == "longest" ? new('t', Limits.ContentTypeBytes + 1) : null,
        };
        var key = Cluster.NewKey();
        var grain = Cluster.Client.GetGrain<IKeyGrain>(key);
        await Assert.ThrowsAsync<ArgumentException>(() => grain.ChangeAsync(change));
        Assert.Null(await Cluster.Nodes[0].TextAsync(key));
    }

    [Fact]
    public async Task A_change_without_an_id_is_refused_because_the_next_would_count_as_its_retry()
    {
        var key = Cluster.NewKey();
        var change = new KeyChange { Value = [1] };
        await Assert.ThrowsAsync<ArgumentException>(
            () => Cluster.Client.GetGrain<IKeyGrain>(key).ChangeAsync(change));
        await Assert.ThrowsAsync<ArgumentException>(
            () => Cluster.Client.GetStore().ChangeAsync(key, change));
        Assert.Null(await Cluster.Nodes[0].TextAsync(key));
    }
}
