using Xunit.Abstractions;

namespace OrleansKv.Processes;

/// <summary>A disk is lost and replaced while clients write and read; the replaced one comes back.</summary>
/// <remarks>docs/internals/protocol/nodes.md, rules R44, R45 and R71 to R78.</remarks>
[Collection(BareCollection.Name)]
[Tier(2)]
public sealed class ReplacementTests(BareCluster shared, ITestOutputHelper output) : ClusterTest(output)
{
    [Fact]
    public Task A_disk_is_replaced_under_load_and_nothing_acknowledged_is_lost() => ReplaceAsync(disks: 1, keys: 90);

    [LongFact]
    public Task The_same_holds_when_every_disk_is_replaced_in_turn() => ReplaceAsync(disks: 3, keys: 300);

    [Fact]
    public async Task A_disk_is_not_replaced_while_the_node_has_it_and_the_answer_says_what_to_do()
    {
        var cluster = await WholeAsync(shared);
        var refused = (await cluster.A.Client.ReplaceAsync("C")).MustBe(409);
        Assert.Contains("there is nothing to replace", refused.Body, StringComparison.Ordinal);
        Assert.DoesNotContain("empty", refused.Body, StringComparison.Ordinal);
        var unknown = (await cluster.A.Client.ReplaceAsync("D")).MustBe(409);
        Assert.Contains("There is no node D", unknown.Body, StringComparison.Ordinal);
    }

    private async Task ReplaceAsync(int disks, int keys)
    {
        var cluster = NewCluster(hasSilos: false);
        await cluster.StartAsync();
        for (var i = 0; i < keys; i++) (await cluster.Nodes[i % 3].Client.PutAsync($"k{i}", $"{i}")).MustBe(201);
        foreach (var node in cluster.Nodes.TakeLast(disks))
        {
            var others = cluster.AllBut(node);
            var load = new Load(others, $"load-{node.Name}");
            await load.GoOnAsync(writes: 30);
            var old = node.Data;
            await node.KillAsync();
            node.Data = Path.Combine(cluster.Home, $"{node.Name}-new");
            node.Start();
            await Poll.UntilAsync($"{node.Name} says what to do", async () =>
                (await ProblemAsync(node))?.Contains($"kv node replace {node.Name}", StringComparison.Ordinal) == true);
            await Poll.UntilAsync($"the replacement of {node.Name} starts", async () =>
                (await others[0].Client.ReplaceAsync(node.Name)).Status == 204);
            await node.ReadyAsync();
            await load.GoOnAsync(writes: 30);
            await load.StopAsync();
            await cluster.ReadyAsync();
            await load.VerifyAsync(cluster.Nodes);
            await TheOldDiskHasNoVoteAsync(node, old, cluster);
        }
        for (var i = 0; i < keys; i++)
            Assert.Equal($"{i}", (await cluster.Nodes[i % 3].Client.ReadAsync($"k{i}")).MustBe(200).Value());
        // The majority that is left needs the new disk of C.
        await cluster.A.KillAsync();
        for (var i = 0; i < keys; i++)
            Assert.Equal($"{i}", (await cluster.C.Client.ReadAsync($"k{i}")).MustBe(200).Value());
    }

    private static async Task TheOldDiskHasNoVoteAsync(Node node, string old, LocalCluster cluster)
    {
        var current = node.Data;
        Assert.Equal(0, await node.TerminateAsync());
        node.Data = old;
        node.Start();
        await Poll.UntilAsync($"the old disk of {node.Name} has no vote", async () =>
            (await ProblemAsync(node))?.StartsWith($"{node.Name} has no vote", StringComparison.Ordinal) == true);
        Assert.Equal(0, await node.TerminateAsync());
        node.Data = current;
        await cluster.BringBackAsync(node);
    }

    private static async Task<string?> ProblemAsync(Node node) =>
        (await node.Client.GetAsync("/_/cluster")) is { IsSuccess: true } answer
            ? answer.Json().GetProperty("problem").GetString()
            : null;
}
