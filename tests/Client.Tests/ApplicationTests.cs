using OrleansKv.Client.Tests.Support;

namespace OrleansKv.Client.Tests;

/// <summary>A client with the option Application.</summary>
public sealed class ApplicationTests
{
    [Fact]
    public async Task It_uses_plain_keys_that_no_other_client_sees_or_clears()
    {
        await using var cluster = await KvCluster.StartAsync();
        var (shop, plain) = (cluster.Client(o => o.Application = "shop"), cluster.Client());
        string[] keys = ["..", "a\0b", "a/../../../x", "clear"];
        foreach (var key in keys) await shop.TryIncrementAsync(key);
        await shop.BatchAsync([new BatchOperation.Increment("z", 1)]);
        await shop.TrySetAsync("..", new("2"u8.ToArray(), Value.Json));
        Assert.Empty(await plain.ListAsync().ToListAsync());
        await plain.TryClearAsync();
        await Assert.ThrowsAsync<RequestRefusedException>(() => shop.TryClearAsync());
        Assert.Equal([.. keys, "z"], await shop.ListAsync().Select(entry => entry.Key).ToListAsync());
        foreach (var key in keys) Assert.IsType<ReadResult.Found>(await shop.TryGetAsync(key));
        Assert.IsType<WriteResult.Committed>(await shop.TryDeleteAsync("clear"));
        Assert.NotNull(await shop.GetStatusAsync());
    }

    /// <summary>Every released node refuses an unknown path below /_/, and ignores an unknown header.</summary>
    [Fact]
    public void Every_request_about_keys_names_the_application_in_its_path()
    {
        KvRequest[] requests =
        [
            KeyRequests.Get(Key.From("k"), raw: true), KeyRequests.Clear(),
            KeyRequests.Get(Key.From("_"), raw: false), KeyRequests.Change(new BatchOperation.Increment("k").Prepare()),
            BatchRequest.Request([new(Key.From("k"), null)]), new(HttpMethod.Get, "/_/anything-new?x=1"),
        ];
        Assert.All(requests, r => Assert.Equal("/_/apps/shop" + r.PathAndQuery, r.ForApplication("shop").PathAndQuery));
    }

    [Theory]
    [InlineData("")]
    [InlineData("a/b")]
    [InlineData("..")]
    public void A_name_that_is_none_is_refused(string name)
    {
        var options = new OrleansKvHttpOptions { Nodes = { "localhost:1" }, Application = name };
        var refusal = Assert.Throws<ArgumentException>(() => new HttpKeyValueClient(options));
        Assert.Contains("The name of an application", refusal.Message, StringComparison.Ordinal);
    }
}
