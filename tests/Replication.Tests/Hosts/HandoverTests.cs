using OrleansKv.Consensus;
using OrleansKv.Replication.Clocks;
using OrleansKv.TestKit.Stores;

namespace OrleansKv.Replication.Hosts;

/// <summary>Nodes that are about to stop, or whose disks hang: others own their keys, and serve without them.</summary>
public sealed class HandoverTests
{
    /// <summary>A commit that takes three seconds counts as a hang.</summary>
    private static readonly ReplicationTiming Timing = HostCluster.Quick with { Suspicion = 3000 };

    private static readonly string[] Names = ["A", "B", "C"];

    [Fact]
    public async Task A_node_that_prepares_to_stop_is_not_ready_its_peers_know_and_it_still_serves()
    {
        await using var cluster = await HostCluster.FormedAsync(Names);
        Assert.All(Names, name => Assert.Equal(default, cluster[name].Owners.Yielding));

        await cluster["C"].PrepareToStopAsync();

        Assert.All(Names, name => Assert.Equal(NodeSet.Of([Node("C")]), cluster[name].Owners.Yielding));
        Assert.False(cluster["C"].IsReady);
        Assert.Equal("C is stopping", cluster["C"].Status.Problem);
        Assert.Equal("stopping", cluster["C"].Status.ProblemCode);
        Assert.IsType<Outcome.Committed>(await cluster.SetAsync("C", "k", "v"));
        Assert.Equal("v", await cluster.GetAsync("C", "k"));

        await cluster.StopAsync("C");
        await cluster.StartAsync("C");
        await cluster.ReadyAsync(Names);
        await Poll.UntilAsync("C may own keys again", () =>
            Names.All(name => cluster[name].Owners.Yielding == default));
    }

    [Fact]
    public async Task A_node_whose_disk_hangs_yields_its_keys_and_every_node_still_serves()
    {
        await using var cluster = new HostCluster(Names) { Timing = Timing };
        var disk = new GatedStore(cluster.Disks["C"]);
        cluster.Gates["C"] = disk;
        foreach (var name in Names) await cluster.StartAsync(name);
        await cluster.ReadyAsync(Names);
        await cluster.SetAsync("C", "k", "0");

        disk.Block();
        foreach (var (at, i) in Names.Select((name, i) => (name, i + 1)))
            Assert.IsType<Outcome.Committed>(await cluster.SetAsync(at, "k", $"{i}"));
        await Poll.UntilAsync(
            "all know that C's disk hangs", () => Names.All(name => cluster[name].Owners.Yielding.Contains(Node("C"))));
        Assert.False(cluster["C"].IsReady);
        Assert.StartsWith("the disk of C hangs: ", cluster["C"].Status.Problem, StringComparison.Ordinal);
        Assert.Equal("disk-hangs", cluster["C"].Status.ProblemCode);
        foreach (var at in Names)
        {
            Assert.IsType<Outcome.Committed>(await cluster.SetAsync(at, "k", at));
            foreach (var reader in Names) Assert.Equal(at, await cluster.GetAsync(reader, "k"));
        }

        disk.Unblock();
        await Poll.UntilAsync("C is ready again", () => cluster["C"].IsReady);
        await Poll.UntilAsync("C may own keys again", () =>
            Names.All(name => cluster[name].Owners.Yielding == default));
        await Poll.UntilAsync(
            "C has what was written meanwhile",
            async () => await cluster.GetAsync("C", "k", Consistency.Local) == "C");
        Assert.Empty(cluster.Fatal);
    }

    /// <summary>B does not vote before C, which is down, had time to say that B's disk is an old one.</summary>
    [Fact]
    public async Task A_node_is_not_ready_while_the_only_other_one_that_it_reaches_does_not_vote_yet()
    {
        var timing = HostCluster.Quick with { Operation = 1000, Suspicion = 60_000 };
        await using var cluster = await HostCluster.FormedAsync(timing, Names);
        await cluster.StopAsync("B");
        await cluster.StopAsync("C");
        await cluster.StartAsync("B");
        await Poll.UntilAsync("A reaches B", () => cluster["A"].Replicas.ReachesMajority);
        await Poll.UntilAsync(
            "A says why it is not ready", () => cluster["A"].Status.Problem is
                "A reaches a majority of A,B,C, but too few of them have a vote yet");
        Assert.False(cluster["A"].IsReady);
        Assert.IsNotType<Outcome.Committed>(await cluster.SetAsync("A", "k", "v"));

        await cluster.StartAsync("C");
        await Poll.UntilAsync("A is ready", () => cluster["A"].IsReady);
        await Poll.UntilAsync("A commits", async () => await cluster.SetAsync("A", "k", "v") is Outcome.Committed);
    }

    private static NodeId Node(string name) => NodeId.Parse(name);
}
