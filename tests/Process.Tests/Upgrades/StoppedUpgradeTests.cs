using OrleansKv.TestKit.Histories;
using Xunit.Abstractions;

namespace OrleansKv.Processes;

/// <summary>Today's nodes on the disks of the real releases, which cannot serve beside them.</summary>
/// <remarks>docs/internals/protocol/versions.md, R146 and R185.</remarks>
[Collection(WholeMachineCollection.Name)]
[Trait("Part", "upgrades")]
[Tier(3)]
public sealed class StoppedUpgradeTests(ITestOutputHelper output)
{
    public static TheoryData<string> Releases => ReleasedProgram.Commits;

    [Theory, MemberData(nameof(Releases))]
    public async Task A_rolling_update_stops_at_its_first_node_and_can_be_undone(string commit)
    {
        await using var cluster = await StartAsync(commit);
        var (a, load) = (cluster.A, new Load(cluster.Nodes));
        await load.GoOnAsync(writes: 100);
        await a.KillAsync();
        Upgrade(a);
        await Poll.UntilAsync("A logs what to do", () => a.Process.Output.Any(line => line.Contains("stop all nodes")));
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
        var hasLocks = commit is not (ReleasedProgram.Level1 or ReleasedProgram.Level2);
        var pairs = hasLocks ? new PairedCounters(cluster.Nodes) : null;
        var retrying = hasLocks && commit != ReleasedProgram.Level3 ? new RetryingClients(cluster.Nodes) : null;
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

    [Fact]
    public async Task A_new_cluster_does_not_form_of_two_releases()
    {
        await using var cluster = new LocalCluster(membership: "quorum");
        cluster.C.Program = (await ReleasedProgram.BuildAsync(ReleasedProgram.Release10)).Node;
        foreach (var node in cluster.Nodes) node.Start();
        await Poll.UntilAsync("A names C", () => cluster.A.Process.Output.Any(line => line.Contains("older release")));
        await Poll.UntilAsync("A says why", async () => (await StatusAsync(cluster.A)).Contains("older-nodes"));

        await cluster.C.KillAsync();
        Upgrade(cluster.C);
        await cluster.ReadyAsync();
        (await cluster.C.Client.PutAsync("k", "1")).MustBe(201);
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
