using OrleansKv.Client.Tests.Support;

namespace OrleansKv.Client.Tests;

public sealed class RangeTests
{
    private static readonly KeyRange Queue = new() { Prefix = "q/" };

    [Fact]
    public async Task A_range_is_listed_over_several_pages_counted_and_taken()
    {
        await using var cluster = await KvCluster.StartAsync();
        var client = cluster.Client();
        var keys = Enumerable.Range(0, 450).Select(i => $"q/{i:000} é&+").ToList();
        var one = new Value("1"u8.ToArray(), Value.Json);
        await client.BatchAsync([.. keys.Append("r").Select(key => new BatchOperation.Set(key, one))]);

        var backward = Queue with { From = keys[10], To = keys[440], Descending = true };
        var listed = await client.ListRangeAsync(backward, values: true).ToListAsync();
        Assert.Equal(Enumerable.Reverse(keys[10..440]), listed.Select(entry => entry.Key));
        Assert.Equal(3, await client.ListRangeAsync(Queue with { From = "" }, limit: 3).CountAsync());
        Assert.Equal(430, await client.CountAsync(backward));

        var few = Queue with { To = keys[20] };
        var taken = await Task.WhenAll(Enumerable.Range(0, 24).Select(_ => client.TakeAsync(few)));
        Assert.Equal(keys[..20], taken.OfType<KeyEntry>().Select(entry => entry.Key).Order(StringComparer.Ordinal));
    }

    /// <summary>It would list all keys from the first, and a take would delete the wrong one.</summary>
    [Fact]
    public async Task The_page_of_a_node_that_ignores_bounds_is_refused()
    {
        var net = new Scripted();
        net.ThenBody(200, """{"keys":[{"key":"a","revision":1}],"cursor":null,"complete":true}""");
        using var client = net.Client();
        await Assert.ThrowsAsync<NotSupportedException>(
            () => net.RunAsync(client.TakeAsync(new() { From = "b", To = "c" })));
    }

    [Fact]
    public void A_range_that_ends_before_it_begins_is_refused_by_the_call()
    {
        using var client = new Scripted().Client();
        Assert.Throws<ArgumentException>(() => client.ListRangeAsync(new() { From = "b", To = "a" }));
    }
}
