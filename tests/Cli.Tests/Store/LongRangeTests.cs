using OrleansKv.Cli.Tests.Support;

namespace OrleansKv.Cli.Tests.Store;

/// <summary>Ranges whose keys take the most room in a URL.</summary>
public sealed class LongRangeTests
{
    [Fact, Tier(2)]
    public async Task A_delete_of_several_steps_reaches_the_end_of_its_range()
    {
        await using var cluster = await ApiCluster.StartAsync();
        var prefix = new string('\u00e9', 500);
        for (var i = 0; i < 1100; i++) await cluster.SetAsync($"{prefix}{i:0000}", Value.FromJson(1));
        var before = cluster.Changes;
        await cluster.RunAsync("del", "--from", prefix + "0", "--to", prefix + "9", "--yes", "--timeout", "60");
        Assert.True(cluster.Changes > before + 1, "No cursor was needed.");
        Assert.Empty(await cluster.ListAsync());
    }
}
