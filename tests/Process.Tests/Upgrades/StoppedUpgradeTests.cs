using OrleansKv.TestKit.Histories;
using Xunit.Abstractions;

namespace OrleansKv.Processes;

/// <summary>Today's nodes on the disks of the real releases before 0.6, which cannot serve beside them.</summary>
/// <remarks>docs/internals/protocol/versions.md, R146.</remarks>
[Collection(WholeMachineCollection.Name)]
[Trait("Part", "upgrades")]
[Tier(3)]
public sealed class StoppedUpgradeTests(ITestOutputHelper output)
{
    public static TheoryData<string> Releases =>
        [ReleasedProgram.Level1, ReleasedProgram.Level2, ReleasedProgram.Level3, ReleasedProgram.Level4];

    [Theory, MemberData(nameof(Releases))]
    public async Task A_single_new_node_says_what_to_do_and_can_be_rolled_back(string commit)
    {
        await using var cluster = await StartAsync(commit);
        var (a, load) = (cluster.A, new Load(cluster.Nodes));
        await load.GoOnAsync(writes: 100);
        await a.KillAsync();
        Upgrade(a);
        await Poll.UntilAsync("A logs what to do", () => a.Process.Output.Any(line => line.Contains("through 0.6")));
        output.WriteLine(string.Join('\n', a.Process.Output));
        Assert.Contains("older-nodes", (await a.Client.GetAsync("/_/health/ready")).MustBe(503).Body);
        (await a.Client.PutAsync("k", "1")).MustBe(503);
        await load.GoOnAsync(writes: 100);

        Assert.Equal(0, await a.TerminateAsync());
        a.Program = cluster.B.Program;
        await cluster.BringBackAsync(a);
        await load.StopAsync();
        await cluster.B.KillAsync();
        await load.VerifyAsync([a, cluster.C]);
    }

    /// <summary>The kill leaves unfinished writes, and locks and retry notes if the release has them.</summary>
    [Theory, MemberData(nameof(Releases))]
    public async Task A_cluster_that_was_killed_under_load_opens_without_one_voter(string commit)
    {
        await using var cluster = await StartAsync(commit);
        var (load, mixed) = (new Load(cluster.Nodes), new MixedLoad(cluster.Nodes, 1, expires: false));
        var (id, sent) = (Guid.NewGuid(), System.Diagnostics.Stopwatch.StartNew());
        var first = await cluster.A.Client.IncrementAsync("once", id);
        var hasLocks = commit is ReleasedProgram.Level3 or ReleasedProgram.Level4;
        var pairs = hasLocks ? new PairedCounters(cluster.Nodes) : null;
        var retrying = commit is ReleasedProgram.Level4 ? new RetryingClients(cluster.Nodes) : null;
        await load.GoOnAsync(writes: 300);
        await cluster.KillAsync();

        Upgrade(cluster.A, cluster.B);
        await Task.WhenAll(cluster.A.JoinedAsync(), cluster.B.JoinedAsync());
        await load.GoOnAsync(writes: 100);
        Assert.Equal(first.Body, (await cluster.B.Client.IncrementAsync("once", id, sent.Elapsed.TotalSeconds)).Body);
        if (pairs is not null) await pairs.StopAndVerifyAsync();
        if (retrying is not null) await retrying.StopAndVerifyAsync(mayForget: true);

        cluster.C.Start(); // with its old release
        await Poll.UntilAsync("A names C", async () => (await StatusAsync(cluster.A)).Contains("upgrade C"));
        Assert.False(await cluster.C.Client.IsReadyAsync());
        await cluster.C.KillAsync();
        Upgrade(cluster.C);
        await cluster.ReadyAsync();
        await Task.WhenAll(load.StopAsync(), mixed.StopAsync());
        await load.VerifyAsync(cluster.Nodes);
        Assert.All(mixed.Recorder.Keys, key => Assert.True(Linearizability.Holds(mixed.Recorder.Of(key))));

        await cluster.A.TerminateAsync();
        cluster.A.Program = (await ReleasedProgram.BuildAsync(commit)).Node;
        Assert.NotEqual(0, await cluster.A.Start().ExitAsync(Poll.Patience));
        Assert.Contains("start the program version that wrote it", Assert.Single(cluster.A.Process.Errors));
    }

    [Theory, MemberData(nameof(Releases))]
    public async Task A_replacement_that_the_release_has_begun_is_finished(string commit)
    {
        await using var cluster = await StartAsync(commit);
        var (c, load) = (cluster.C, new Load(cluster.Nodes));
        await load.GoOnAsync(writes: 100);
        await load.StopAsync();
        await c.KillAsync();
        c.Data += "-new";
        c.Start();
        await Poll.UntilAsync("it begins", async () => (await cluster.A.Client.ReplaceAsync("C")).Status == 204);
        await c.KillAsync();
        await Poll.UntilAsync("it is unfinished", async () => (await StatusAsync(cluster.A)).Contains("joining"));
        await Task.WhenAll(cluster.A.KillAsync(), cluster.B.KillAsync());

        Upgrade(cluster.A, cluster.B, c);
        foreach (var node in cluster.Nodes)
            await Poll.UntilAsync("it ends", async () => (await StatusAsync(node)).Contains("configurationEpoch\":3"));
        await cluster.ReadyAsync();
        await cluster.A.KillAsync();
        await load.VerifyAsync([cluster.B, c]);
    }

    /// <summary>A node of 0.6 stays at the old level while C runs 0.5, and while A does not vote.</summary>
    [Fact]
    public async Task A_new_node_joins_when_the_others_have_rolled_to_0_6()
    {
        await using var cluster = await StartAsync(ReleasedProgram.Level4);
        var load = new Load(cluster.Nodes);
        await load.GoOnAsync(writes: 100);
        await cluster.A.KillAsync();
        Upgrade(cluster.A);
        foreach (var node in cluster.AllBut(cluster.A))
        {
            await load.GoOnAsync(writes: 100, TimeSpan.FromSeconds(5));
            Assert.False(await cluster.A.Client.IsReadyAsync());
            await node.KillAsync();
            node.Program = (await ReleasedProgram.BuildAsync(ReleasedProgram.Level5)).Node;
            await node.StartAndServeAsync();
        }
        await cluster.ReadyAsync();
        await load.GoOnAsync(writes: 100);
        await load.StopAsync();
        await load.VerifyAsync(cluster.Nodes);
    }

    private static async Task<LocalCluster> StartAsync(string commit)
    {
        var released = await ReleasedProgram.BuildAsync(commit);
        var cluster = new LocalCluster(membership: "quorum");
        foreach (var node in cluster.Nodes) node.Program = released.Node;
        await cluster.StartAsync();
        await cluster.JoinedAsync();
        return cluster;
    }

    private static void Upgrade(params Node[] stopped)
    {
        foreach (var node in stopped)
        {
            node.Program = ReleasedProgram.Today.Node;
            node.Start();
        }
    }

    private static async Task<string> StatusAsync(Node node) => (await node.Client.GetAsync("/_/cluster")).Body;
}
