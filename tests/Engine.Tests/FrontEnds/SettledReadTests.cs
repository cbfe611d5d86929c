using OrleansKv.Client;
using OrleansKv.Grains;

namespace OrleansKv.Engine.Tests.FrontEnds;

/// <summary>Settled reads through the .NET clients, the store's grain and the Redis port (rule R168).</summary>
[Collection(nameof(FrontEndNode))]
public sealed class SettledReadTests(FrontEndNode node)
{
    private static readonly ReadOptions Settled = new() { Consistency = Consistency.Settled };

    [Theory, InlineData("HTTP"), InlineData("Orleans"), InlineData("embedded")]
    public async Task A_client_settles_a_key_without_changing_it(string frontEnd)
    {
        var client = ((ClientFrontEnd)node.Open(frontEnd)).Client;
        var key = $"settled/{frontEnd}";
        var before = node.Store.SettledReads;
        Assert.IsType<ReadResult.Absent>(await client.TryGetAsync(key, Settled));
        var revision = await client.SetStringAsync(key, "v");
        var found = Assert.IsType<ReadResult.Found>(await client.TryGetAsync(key, Settled));
        Assert.Equal((Value.FromText("v"), revision), (found.Value, found.Revision));
        Assert.Equal(before + 2, node.Store.SettledReads);
    }

    [Fact]
    public async Task The_grain_of_the_store_settles_a_key()
    {
        var before = node.Store.SettledReads;
        Assert.IsType<ReadResult.Absent>((await node.Grains.GetStore().GetSettledAsync("settled/grain")).ToResult());
        Assert.Equal(before + 1, node.Store.SettledReads);
    }

    [Fact]
    public async Task GETEX_without_options_settles_a_key_even_in_a_pipeline()
    {
        using var redis = await node.ConnectRedisAsync();
        var before = node.Store.SettledReads;
        const string Get = "GET settled/redis";
        await redis.AskAsync(
            $"AUTH {FrontEndNode.Admin}", Get, Get, "GETEX settled/redis", Get, Get, "GETEX settled/redis EX 9");
        Assert.Equal(before + 1, node.Store.SettledReads);
    }
}
