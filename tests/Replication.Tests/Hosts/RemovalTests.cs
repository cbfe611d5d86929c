using OrleansKv.Consensus;
using OrleansKv.Replication.Peers;
using OrleansKv.Replication.Replicas;
using OrleansKv.Storage;
using OrleansKv.TestKit.Stores;

namespace OrleansKv.Replication.Hosts;

/// <remarks>docs/internals/protocol/nodes.md, Changing the voters. The simulation tests the rules themselves.</remarks>
public sealed class RemovalTests
{
    [Fact]
    public async Task A_removed_node_ends_its_watches_and_says_that_it_was_removed()
    {
        await using var cluster = await HostCluster.FormedAsync("A", "B", "C");
        await cluster.SetAsync("A", "k", "v");
        var (a, c) = (cluster["A"], cluster["C"]);
        var without = "A B".Split(' ').ToDictionary(NodeId.Parse, name => ("127.0.0.1:1", cluster.PeerAddress(name)));
        Assert.Contains("leaves out the voter C", a.SetNodes(without), StringComparison.Ordinal);
        var watch = Assert.IsType<WatchOpening.Opened>(await c.Watches.WatchAsync(new(""), default));
        var watching = watch.Events.CountAsync().AsTask();

        var change = new VoterChange(Remove: NodeSet.Of(c.Self));
        Assert.Null((await a.ChangeVotersAsync(change, TimeSpan.FromSeconds(30))).Refusal);
        await watching.Soon();
        await Poll.UntilAsync("all know it", () => c.IsRemoved && a.Voters is { Current.Count: 2, Next.IsEmpty: true });
        Assert.StartsWith("C has no vote: it was removed", c.Status.Problem, StringComparison.Ordinal);
        Assert.Equal("no-vote", (c.Status with { Problem = "reworded" }).ProblemCode);
        Assert.IsType<Outcome.NotApplied>(await cluster.SetAsync("C", "k", "w"));
        Assert.Null(a.SetNodes(without));
        await cluster.ReadyAsync("A", "B");
        Assert.Equal("v", await cluster.GetAsync("B", "k"));
    }

    /// <summary>A and B were adding C, when C died and B lost its disk (rule R41).</summary>
    [Fact]
    public async Task A_dead_new_voter_can_be_taken_out_of_the_list_while_the_nodes_wait_for_it()
    {
        await using var cluster = new HostCluster("A", "B", "C");
        var (a, b, c) = (NodeId.Parse("A"), NodeId.Parse("B"), NodeId.Parse("C"));
        ClusterConfiguration two =
            new(Guid.NewGuid(), 1, [new(a, cluster.Disks["A"].Identity.DiskId), new(b, Guid.NewGuid())]);
        var adding = two.Begin(NodeSet.First(3), new Dictionary<NodeId, Guid> { [c] = Guid.NewGuid() });
        cluster.Disks["A"].Commit(new() { Configuration = adding });
        foreach (var name in new[] { "A", "B" }) await cluster.StartAsync(name);
        await Poll.UntilAsync("A waits for C", () => cluster["A"].Status.ProblemCode == "disk-unconfirmed");
        Assert.Contains("remove C from the cluster file", cluster["A"].Status.Problem, StringComparison.Ordinal);

        var without = "A B".Split(' ').ToDictionary(NodeId.Parse, name => ("127.0.0.1:1", cluster.PeerAddress(name)));
        Assert.All(cluster.Hosts.Values, host => Assert.Null(host.SetNodes(without)));
        Assert.Null(await cluster["A"].ReplaceAsync(b, TimeSpan.FromSeconds(30)));
        await cluster.ReadyAsync("A", "B");
    }

    /// <summary>Pings deliver a clear as well, so no scenario shows that a page must (rule R75).</summary>
    [Fact]
    public async Task A_replica_stores_the_seal_the_floor_and_the_clear_epoch_of_a_page_before_it_answers()
    {
        var store = new MemoryStore(Samples.A, Guid.NewGuid());
        store.Put(Samples.Key(1), Samples.Accepted(1, "cleared"));
        using var replica = new Replica(store, e => throw e);
        var seal = new Ballot(9, Samples.A, 1, 0).Seal();
        var answered = new TaskCompletionSource<(PeerReply Reply, ReplicaState State)>();
        ReplicaRequestHandler.Answer(
            replica, new PeerRequest.HandOver(new(2, seal, 70), null, 10),
            reply => answered.SetResult((reply, store.State)));
        var (page, state) = await answered.Task.Soon();
        Assert.Empty(Assert.IsType<PeerReply.HandedOver>(page).Held);
        Assert.Equal((2, seal, 70), (state.Epoch, state.Seal, state.Floor.Revision));
    }
}
