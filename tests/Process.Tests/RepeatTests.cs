using Xunit.Abstractions;

namespace OrleansKv.Processes;

/// <summary>A repeat after the key has forgotten the first attempt.</summary>
[Collection(SharedCollection.Name)]
[Tier(2)]
public sealed class RepeatTests(SharedCluster shared, ITestOutputHelper output) : ClusterTest(output)
{
    /// <remarks>docs/http.md, Retries.</remarks>
    [Fact]
    public async Task A_repeat_that_says_its_age_is_never_counted_twice()
    {
        var cluster = await WholeAsync(shared);
        foreach (var node in cluster.Nodes)
            await Poll.UntilAsync("it has a repeat log", async () => (await node.Client.GetAsync("/_/cluster"))
                .MustBe(200).Json().GetProperty("featureLevel").GetInt32() >= 4);
        var id = Guid.NewGuid();
        var first = (await cluster.A.Client.IncrementAsync("counted", id)).MustBe(201);
        for (var i = 0; i < 16; i++) (await cluster.B.Client.IncrementAsync("counted", Guid.NewGuid())).MustBe(200);

        var repeat = (await cluster.C.Client.IncrementAsync("counted", id, age: 1.5)).MustBe(201);
        Assert.Equal(first.Body, repeat.Body);
        Assert.Equal("17", await cluster.A.Client.GetTextAsync("counted"));
        // Another change of the busy key, also one that is repeated while the entry has its id, is not affected.
        id = Guid.NewGuid();
        (await cluster.A.Client.IncrementAsync("counted", id)).MustBe(200);
        (await cluster.B.Client.IncrementAsync("counted", id, age: 0.5)).MustBe(200);
        Assert.Equal("18", await cluster.A.Client.GetTextAsync("counted"));
    }
}
