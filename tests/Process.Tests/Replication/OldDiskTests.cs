using Xunit.Abstractions;

namespace OrleansKv.Processes;

/// <summary>Old disks come back after they were cleared elsewhere, and a cluster of two replaces a lost disk.</summary>
/// <remarks>docs/internals/protocol/non-voters.md; rule R41. The simulation has more cases.</remarks>
[Collection(BareCollection.Name)]
[Tier(2)]
public sealed class OldDiskTests(ITestOutputHelper output) : ClusterTest(output)
{
    private const int Keys = 20;

    [Fact]
    public async Task Two_voters_replace_a_lost_disk_once_a_dead_node_is_out_of_the_cluster_file()
    {
        const string Advice = "Start C, or remove C from the cluster file of every node";
        var cluster = NewCluster(hasSilos: false);
        var (a, b) = (cluster.A, cluster.B);
        await cluster.StartAsync();
        for (var i = 0; i < Keys; i++) (await a.Client.PutAsync($"k{i}", $"{i}")).MustBe(201);
        await cluster.C.KillAsync();
        (await a.Client.ChangeNodesAsync("remove=C")).MustBe(204);
        await Poll.UntilAsync("C is removed", async () =>
            (await a.Client.GetAsync("/_/cluster")).Json().GetProperty("voters").GetArrayLength() == 2);
        await b.KillAsync();
        b.Data = Path.Combine(cluster.Home, "new");
        b.Start();
        await Poll.UntilAsync("B names the node that it waits for", () => SaysAsync(b, Advice));
        Assert.Contains(Advice, (await a.Client.ReplaceAsync("B")).MustBe(409).Body, StringComparison.Ordinal);

        await a.KillAsync();
        a.Start();
        await Poll.UntilAsync("A names it too", () => SaysAsync(a, Advice));
        await Poll.UntilAsync(
            "A logs it", () => a.Process.Output.Any(line => line.Contains(Advice, StringComparison.Ordinal)));

        cluster.WriteConfig("cluster.json", [a, b]);
        await Poll.UntilAsync("the replacement starts", async () => (await b.Client.ReplaceAsync("B")).Status == 204);
        await ExpectAllKeysAsync(a, b);
        (await b.Client.PutAsync("after", "1")).MustBe(201);
    }

    [LongFact]
    public async Task A_copy_that_was_cleared_in_a_test_cluster_changes_no_voter()
    {
        var (cluster, test) = (NewCluster(hasSilos: false), NewCluster(hasSilos: false));
        var a = cluster.A;
        await cluster.StartAsync();
        await cluster.KillAsync();
        foreach (var (node, copy) in cluster.Nodes.Zip(test.Nodes).Take(2))
        {
            copy.Data = AmnesiaTests.CopyOf(node.Data, $"copy-of-{node.Name}");
            copy.Start();
        }
        await cluster.StartAsync();
        for (var i = 0; i < Keys; i++) (await cluster.Nodes[i % 3].Client.PutAsync($"k{i}", $"{i}")).MustBe(201);
        await Poll.UntilAsync("the test cluster is cleared", async () => (await test.A.Client.ClearAsync()).IsSuccess);
        await Task.WhenAll(test.A.KillAsync(), test.B.KillAsync());

        await a.KillAsync();
        await UseWithoutVoteAsync(a, test.A.Data);
        await ExpectAllKeysAsync(cluster.B, cluster.C);

        // Once the disk of A is replaced, no voter remembers anything that contradicts the copy.
        a.Data = Path.Combine(cluster.Home, "new");
        a.Start();
        await Poll.UntilAsync("the replacement starts", async () => (await a.Client.ReplaceAsync("A")).Status == 204);
        await cluster.ReadyAsync();
        await a.KillAsync();
        await UseWithoutVoteAsync(a, test.A.Data);
        await ExpectAllKeysAsync(cluster.B, cluster.C);
    }

    /// <summary>Starts a node on a folder that gets no vote, reads from it, and stops it cleanly.</summary>
    private static async Task UseWithoutVoteAsync(Node node, string folder)
    {
        node.Data = folder;
        node.Start();
        await Poll.UntilAsync($"{node.Name} has no vote", () => SaysAsync(node, $"{node.Name} has no vote"));
        await Poll.UntilAsync("it answers a get", async () => (await node.Client.GetAsync("k1")).Status is 200 or 404);
        Assert.Equal("1", (await node.Client.ReadAsync("k1")).MustBe(200).Value());
        Assert.Equal("2", (await node.Client.LocalAsync("k2")).MustBe(200).Value());
        Assert.Equal(0, await node.TerminateAsync());
    }

    private static async Task ExpectAllKeysAsync(params Node[] voters)
    {
        foreach (var node in voters)
        {
            await node.ReadyAsync();
            for (var i = 0; i < Keys; i++)
                Assert.Equal($"{i}", (await node.Client.ReadAsync($"k{i}")).MustBe(200).Value());
        }
    }

    private static async Task<bool> SaysAsync(Node node, string text) =>
        await node.Client.GetAsync("/_/cluster") is { IsSuccess: true } answer
        && answer.Json().GetProperty("problem").GetString()?.Contains(text, StringComparison.Ordinal) == true;
}
