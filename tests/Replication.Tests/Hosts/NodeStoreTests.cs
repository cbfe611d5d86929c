using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using OrleansKv.Consensus;
using OrleansKv.Hosting;
using OrleansKv.Replication.Clocks;
using OrleansKv.Replication.Peers;
using OrleansKv.Replication.Support;
using OrleansKv.Storage;
using OrleansKv.TestKit.Stores;

namespace OrleansKv.Replication.Hosts;

/// <remarks>
/// docs/internals/architecture.md, One put. <see cref="ChangeDispatcherTests"/> has owners that fail.
/// </remarks>
public sealed class NodeStoreTests
{
    private static readonly Key K = HostCluster.KeyOwnedBy("B");
    private static readonly NodeId A = NodeId.Parse("A");
    private static readonly Outcome Committed = new Outcome.Committed(7, true);

    [Theory]
    [InlineData("A"), InlineData("B")]
    public async Task A_change_goes_to_the_grain_of_its_owner_with_its_deadline(string owner)
    {
        await using var cluster = await HostCluster.FormedAsync("A", "B", "C");
        var (a, grains) = (cluster["A"], new FakeGrains(owner));
        a.Proposers.Attach(new FakeGrains(owner));
        cluster[owner].Proposers.Attach(grains);
        cluster[owner].Proposers.Cache.Attach(K, new Activation());
        var change = Set(a);
        var changing = ChangeAsync(a, change);
        var call = await grains.First.Task.Soon();
        Assert.Equal((change.Id, change.Value), (call.Change!.Id, call.Change.Value));
        Assert.InRange(cluster[owner].Clock.Until(new(call.Deadline)), 1, a.Clock.Timing.Operation);
        grains.Answer.SetResult(Committed);
        Assert.Equal(Committed, await changing);
    }

    [Theory]
    [InlineData(false), InlineData(true)]
    public async Task A_bulk_change_reaches_a_grain_only_if_that_is_active(bool isActive)
    {
        await using var cluster = await HostCluster.FormedAsync("A", "B", "C");
        var (a, b, grains) = (cluster["A"], cluster["B"], new FakeGrains("B"));
        a.Proposers.Attach(new FakeGrains("B"));
        b.Proposers.Attach(grains);
        if (isActive) b.Proposers.Cache.Attach(K, new Activation());
        grains.Answer.SetResult(Committed);
        for (var change = 0; change < 2; change++)
            Assert.Equal(isActive, await ChangeAsync(a, Set(a) with { Options = ChangeOptions.Bulk }) == Committed);
    }

    [Fact]
    public async Task A_call_that_the_silo_loses_is_taken_back_and_applied_once()
    {
        await using var cluster = await HostCluster.FormedAsync("A", "B", "C");
        var (a, grains) = (cluster["A"], new FakeGrains("A") { LosesCalls = true });
        a.Proposers.Attach(grains);
        var activeKey = a.Proposers.Cache.Attach(K, new Activation());
        var committed = await ChangeAsync(a, Change.Increment(a.Ids.Next(), 1));
        Assert.Equal(1, Assert.IsType<Outcome.Committed>(committed).Number);
        activeKey.Propose(await grains.First.Task);
        Assert.Equal(0, a.Services.Waiting.Count);
        Assert.Equal("1", await cluster.GetAsync("A", K.Text));
    }

    /// <remarks>docs/internals/protocol/retries.md, rule R60.</remarks>
    [Fact]
    public void A_pause_that_is_too_short_for_a_refusal_counts_in_the_age_of_a_retry()
    {
        var time = new FakeTimeProvider();
        var pauses = new PauseDetector(time);
        pauses.Tick();
        Assert.Equal(0, StallAfter(1000, ticks: true));
        Assert.Equal(3600, StallAfter(3600, ticks: false)); // the sockets may be read before the clock ticks
        Assert.Equal(3600, StallAfter(0, ticks: true));
        Assert.Equal(3600 + 3000, StallAfter(3000, ticks: false)); // paused again, with the sockets still unread
        Assert.Equal(3000, StallAfter(0, ticks: true));
        Assert.Equal(3000, StallAfter(1000, ticks: true));
        Assert.Equal(0, StallAfter(1000, ticks: true));

        double StallAfter(int milliseconds, bool ticks)
        {
            time.Advance(TimeSpan.FromMilliseconds(milliseconds));
            if (ticks) pauses.Tick();
            return pauses.Stall.TotalMilliseconds;
        }
    }

    /// <remarks>docs/internals/protocol/owners.md, rule R17.</remarks>
    [Fact]
    public void What_waited_in_the_socket_of_a_paused_node_is_not_applied()
    {
        var time = new FakeTimeProvider();
        var pauses = new PauseDetector(time);
        Assert.False(pauses.HasResumed);
        for (var i = 0; i < 3; i++) Pass(seconds: 4); // a busy machine
        Assert.False(pauses.HasResumed);
        time.Advance(TimeSpan.FromSeconds(6));
        Assert.True(pauses.HasResumed); // the sockets may be read before the clock ticks
        pauses.Tick();
        Pass(seconds: 1);
        Assert.True(pauses.HasResumed);
        Pass(seconds: 1);
        Assert.False(pauses.HasResumed);

        void Pass(int seconds)
        {
            time.Advance(TimeSpan.FromSeconds(seconds));
            pauses.Tick();
        }
    }

    [Fact]
    public async Task An_owner_without_grains_proposes_the_change_itself()
    {
        await using var cluster = await HostCluster.FormedAsync("A", "B", "C");
        var a = cluster["A"];
        a.Proposers.Attach(new FakeGrains("B"));
        Assert.Equal(new Outcome.Committed(1, true), await ChangeAsync(a, Set(a)));
        Assert.Equal("v", await cluster.GetAsync("A", K.Text));
    }

    /// <summary>Two nodes may see different silos for a moment.</summary>
    [Fact]
    public async Task A_forwarded_change_goes_through_the_grain_of_its_receiver_and_no_further()
    {
        await using var cluster = await HostCluster.FormedAsync("A", "B", "C");
        var atB = new FakeGrains("A");
        Attach(cluster, new("B"), atB);
        atB.Answer.SetResult(Committed);
        Assert.Equal(Committed, await ChangeAsync(cluster["A"], Set(cluster["A"])));
    }

    [Fact]
    public async Task A_change_that_cannot_be_sent_to_its_owner_is_proposed_by_this_node()
    {
        await using var cluster = await HostCluster.FormedAsync("A", "B", "C");
        var a = cluster["A"];
        await cluster.StopAsync("B");
        await Poll.UntilAsync("the break is noticed", () => !a.Replicas.Links[1].IsReachable);
        a.Proposers.Attach(new FakeGrains("B") { Works = true });
        Assert.Equal(new Outcome.Committed(1, true), await ChangeAsync(a, Set(a)));
    }

    [Fact]
    public async Task An_operation_that_arrives_after_its_deadline_is_not_started()
    {
        await using var cluster = await HostCluster.FormedAsync("A", "B", "C");
        var b = cluster["B"];
        var late = b.StoreTime.OwnUnixNow - 5000;
        var (written, shown) = (Reply(), Reply());
        var put = new PeerRequest.Forward(K, new Dispatch(Set(b)), late);
        await b.Operations.OwnerServer.AnswerAsync(put, written.SetResult).Soon();
        await b.Operations.OwnerServer.AnswerAsync(new PeerRequest.Forward(K, null, late), shown.SetResult).Soon();
        var result = Assert.IsType<PeerReply.Written>(await written.Task).Result;
        Assert.IsType<Outcome.NotApplied>(result);
        Assert.IsType<ReadResult.Unavailable>(Assert.IsType<PeerReply.ReadDone>(await shown.Task).Result);
        Assert.Null(await cluster.GetAsync("B", K.Text));

        static TaskCompletionSource<PeerReply> Reply() => new();
    }

    [Fact]
    public async Task A_local_read_that_the_disk_refuses_is_unavailable_and_never_absent()
    {
        var fatal = new List<Exception>();
        var disk = new GatedStore(new MemoryStore(A, Guid.NewGuid())) { FailsReads = true };
        var addresses = new Dictionary<NodeId, NodeAddress> { [A] = new("127.0.0.1:1", FreePorts.NextAddress()) };
        await using var host = NodeEnvironment.NewReplica(
            new(A, "", addresses, HostCluster.Quick), disk, NullLoggerFactory.Instance, TimeProvider.System, fatal.Add);
        for (var i = 0; i < 2; i++)
        {
            var read = await host.Store.GetAsync(K, Consistency.Local, CancellationToken.None);
            Assert.IsType<ReadResult.Unavailable>(read);
            disk.FailsReads = false; // even then: the node is ending
        }
        Assert.IsType<StoreException>(Assert.Single(fatal));
    }

    [Fact]
    public async Task Grains_that_were_replaced_do_not_detach_the_new_ones()
    {
        await using var cluster = await HostCluster.FormedAsync("A", "B", "C");
        var (node, old, current) = (cluster["A"].Proposers, new FakeGrains("A"), new FakeGrains("A"));
        node.Attach(old);
        node.Attach(current);
        node.Cache.Attach(K, new Activation());
        node.Detach(old);
        Assert.Equal((current, 1), (node.Grains, node.Cache.Grains));
        node.Detach(current);
        Assert.Equal((null, 0, false), (node.Grains, node.Cache.Grains, node.Cache.Contains(K)));
    }

    private static Change Set(ReplicaHost host) => Change.Set(host.Ids.Next(), Bench.Text("v"));

    private static Task<Outcome> ChangeAsync(ReplicaHost host, Change change) =>
        host.Store.ChangeAsync(K, change, CancellationToken.None).AsTask().Soon();

    private static void Attach(HostCluster cluster, FakeGrains atA, FakeGrains atB)
    {
        cluster["A"].Proposers.Attach(atA);
        cluster["B"].Proposers.Attach(atB);
        cluster["B"].Proposers.Cache.Attach(K, new Activation());
    }
}
