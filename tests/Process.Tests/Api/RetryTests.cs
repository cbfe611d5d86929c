using Xunit.Abstractions;

namespace OrleansKv.Processes;

/// <summary>Retries after the key has forgotten the first attempt.</summary>
/// <remarks>docs/http.md, Retries.</remarks>
[Collection(PatientCollection.Name)]
[Tier(2)]
public sealed class RetryTests(PatientCluster shared, ITestOutputHelper output) : ClusterTest(output)
{
    [Theory]
    [InlineData(1.5)]
    [InlineData(null)]
    public async Task A_retry_is_counted_once_after_16_later_changes_with_or_without_its_age(double? age)
    {
        var cluster = await WholeAsync(shared);
        foreach (var node in cluster.Nodes)
            await Poll.UntilAsync("it has a retry log", async () => (await node.Client.GetAsync("/_/cluster"))
                .MustBe(200).Json().GetProperty("featureLevel").GetInt32() >= 4);
        var (key, id) = ($"counted{age}", Guid.NewGuid());
        var first = (await cluster.A.Client.IncrementAsync(key, id)).MustBe(201);
        for (var i = 0; i < 16; i++) (await cluster.B.Client.IncrementAsync(key, Guid.NewGuid())).MustBe(200);

        var retry = (await cluster.C.Client.IncrementAsync(key, id, age)).MustBe(201);
        Assert.Equal(first.Body, retry.Body);
        Assert.Equal("17", await cluster.A.Client.GetTextAsync(key));
    }
}
