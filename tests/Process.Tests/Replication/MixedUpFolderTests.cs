using System.Text.Json;
using Xunit.Abstractions;

namespace OrleansKv.Processes;

/// <summary>An operator mixes up the data folders of a cluster, while no third voter knows better.</summary>
/// <remarks>docs/internals/protocol/non-voters.md, R173, R186 and R187. The simulation has more cases.</remarks>
[Collection(BareCollection.Name)]
[Tier(2)]
public sealed class MixedUpFolderTests(ITestOutputHelper output) : ClusterTest(output)
{
    private const int Keys = 20;

    /// <summary>More than the time after which a node without a majority counts as isolated.</summary>
    private const int IsolatedSeconds = 5;

    [Theory]
    [InlineData("AB"), LongData("ABC")]
    public async Task One_start_on_the_disk_of_a_test_cluster_costs_no_real_disk_its_vote(string names)
    {
        var (cluster, test) = (ClusterOf(names), ClusterOf(names));
        var (a, b) = (cluster.A, cluster.B);
        await cluster.StartAsync();
        await cluster.KillAsync();
        foreach (var (original, copy) in cluster.AllBut(b).Zip(test.AllBut(test.B)))
        {
            copy.Data = AmnesiaTests.CopyOf(original.Data, $"copy-of-{original.Name}");
            copy.Start();
        }
        await Task.WhenAll(cluster.StartAsync(), ReplaceBAsync(test));
        await test.KillAsync();
        await PutKeysAsync(a);

        var real = b.Data;
        await Task.WhenAll(cluster.AllBut(a).Select(node => node.KillAsync()));
        await Poll.UntilAsync("A is isolated", async () =>
            (await StatusAsync(a)).GetProperty("nodes")[1].GetProperty("silentSeconds").GetDouble() > IsolatedSeconds);
        b.Data = test.B.Data;
        b.Start();
        await Poll.UntilAsync("B meets A", () => b.Process.Output.Any(line => line.Contains("the answers of A")));
        await b.KillAsync();
        b.Data = real;
        foreach (var node in cluster.AllBut(a)) node.Start();
        await cluster.ReadyAsync();

        await ExpectKeysAsync(b);
        Assert.Equal(1, (await StatusAsync(a)).GetProperty("configurationEpoch").GetInt32());
    }

    [Fact]
    public async Task An_old_copy_does_not_replace_the_disk_that_has_objected_to_it()
    {
        var cluster = ClusterOf("AB");
        var (a, b) = (cluster.A, cluster.B);
        await cluster.StartAsync();
        await cluster.KillAsync();
        var old = AmnesiaTests.CopyOf(a.Data, "old-A");
        a.Start();
        await ReplaceBAsync(cluster);
        await PutKeysAsync(a);

        var (realA, realB) = (a.Data, b.Data);
        await a.KillAsync();
        a.Data = old;
        a.Start();
        await Poll.UntilAsync("B objects", () => SaysAsync(a, "B remembers"));
        await b.KillAsync();
        Assert.Equal(0, await a.TerminateAsync());
        b.Data = Path.Combine(cluster.Home, "empty");
        a.Start();
        b.Start();
        await Poll.UntilAsync("A has met B", async () => await SaysAsync(b, "B has no vote") && await VotesAsync(a));
        foreach (var node in cluster.Nodes)
        {
            var refusal = (await node.Client.ReplaceAsync("B")).MustBe(409);
            Assert.Contains("may be outdated, because B remembers", refusal.Body, StringComparison.Ordinal);
        }

        await cluster.KillAsync();
        (a.Data, b.Data) = (realA, realB);
        await cluster.StartAsync();
        await ExpectKeysAsync(b);
    }

    /// <summary>Starts B with an empty folder beside the running voters, and gives that folder the vote.</summary>
    private static async Task ReplaceBAsync(LocalCluster cluster)
    {
        cluster.B.Data = Path.Combine(cluster.Home, "new");
        cluster.B.Start();
        await Poll.UntilAsync("it begins", async () => (await cluster.A.Client.ReplaceAsync("B")).Status == 204);
        foreach (var node in cluster.Nodes)
            await Poll.UntilAsync(
                "it ends", async () => (await StatusAsync(node)).GetProperty("configurationEpoch").GetInt32() == 3);
        await cluster.ReadyAsync();
    }

    private static async Task PutKeysAsync(Node node)
    {
        foreach (var i in Enumerable.Range(0, Keys))
            await Poll.UntilAsync("it is stored", async () => (await node.Client.PutAsync($"k{i}", $"{i}")).IsSuccess);
    }

    private static async Task ExpectKeysAsync(Node node)
    {
        for (var i = 0; i < Keys; i++) Assert.Equal($"{i}", (await node.Client.ReadAsync($"k{i}")).MustBe(200).Value());
    }

    private static async Task<JsonElement> StatusAsync(Node node) =>
        (await node.Client.GetAsync("/_/cluster")).MustBe(200).Json();

    private static async Task<bool> VotesAsync(Node node) =>
        await node.Client.GetAsync("/_/cluster") is { IsSuccess: true } answer
        && answer.Json().GetProperty("nodes")[0].GetProperty("voter").GetBoolean();

    private static async Task<bool> SaysAsync(Node node, string text) =>
        (await node.Client.GetAsync("/_/cluster")).Body.Contains(text, StringComparison.Ordinal);

    private LocalCluster ClusterOf(string names) => NewCluster(hasSilos: false, timing: new { }, names: names);
}
