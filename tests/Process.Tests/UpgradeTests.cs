using Xunit.Abstractions;

namespace OrleansKv.Processes;

/// <summary>Nodes of the last released program and of this one serve together, under load.</summary>
/// <remarks>docs/operations.md, Upgrading; docs/protocol.md, R59.</remarks>
[Collection(WholeMachineCollection.Name)]
public sealed class UpgradeTests(ITestOutputHelper output)
{
    /// <summary>
    /// The last commit of each format that can serve beside this program: docs/storage.md has the list.
    /// </summary>
    private const string RocksDbEnvelope1 = "b1d9c69";

    [LongFact]
    public async Task An_upgrade_loses_nothing_and_can_be_taken_back_until_all_nodes_have_it()
    {
        using var released = await ReleasedProgram.BuildAsync(RocksDbEnvelope1);
        await using var cluster = new LocalCluster(membership: "quorum");
        foreach (var node in cluster.Nodes) node.Program = released.Node;
        await cluster.StartAsync();
        var load = new Load(cluster.Nodes);
        await load.GoOnAsync(writes: 200);

        await RestartAsync(cluster, cluster.A, Repository.Node, load);
        await RestartAsync(cluster, cluster.B, Repository.Node, load);
        await RestartAsync(cluster, cluster.A, released.Node, load);
        Assert.Equal(1, await LevelAsync(cluster.B));
        await RestartAsync(cluster, cluster.A, Repository.Node, load);
        await RestartAsync(cluster, cluster.C, Repository.Node, load);
        foreach (var node in cluster.Nodes)
            await Poll.UntilAsync($"{node.Name} has raised its level", async () => await LevelAsync(node) > 1);
        await load.GoOnAsync(writes: 200);
        await load.StopAsync();
        await load.VerifyAsync(cluster.Nodes);
        output.WriteLine($"{load.Acknowledged} writes were acknowledged");

        await cluster.A.TerminateAsync();
        cluster.A.Program = released.Node;
        Assert.NotEqual(0, await cluster.A.Start().ExitAsync(Poll.Patience));
        Assert.Contains("start the program version that wrote it", cluster.A.Log, StringComparison.Ordinal);
        cluster.A.Program = Repository.Node;
        await cluster.A.StartAndServeAsync();
        await load.VerifyAsync(cluster.Nodes);
    }

    private static async Task RestartAsync(LocalCluster cluster, Node node, string program, Load load)
    {
        Assert.Equal(0, await node.TerminateAsync());
        node.Program = program;
        await node.StartAndServeAsync();
        await cluster.CaughtUpAsync(node, underLoad: true);
        await load.GoOnAsync(writes: 100, TimeSpan.FromSeconds(2));
    }

    private static async Task<int> LevelAsync(Node node) =>
        (await node.Client.GetAsync("/_/cluster")).MustBe(200).Json().GetProperty("featureLevel").GetInt32();
}
