using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using OrleansKv.Consensus;
using OrleansKv.Hosting;
using OrleansKv.Hosting.Options;
using OrleansKv.Replication.Clocks;
using OrleansKv.Replication.Hosts;
using OrleansKv.Replication.Peers;
using OrleansKv.Replication.Support;
using OrleansKv.Storage;
using OrleansKv.TestKit.Stores;

namespace OrleansKv.Replication.Operations;

/// <remarks>
/// docs/internals/architecture.md, One put. At level 2; <see cref="ChangeAttemptsTests"/> has level 3.
/// </remarks>
public sealed class NodeStoreTests
{
    private static readonly Key K = TestCluster.KeyOwnedBy("B");
    private static readonly NodeId A = NodeId.Parse("A");
    private static readonly NodeId B = NodeId.Parse("B");
    private static readonly WriteResult Committed = new WriteResult.Committed(7, true);

    [Fact]
    public async Task A_change_of_a_key_that_this_node_owns_goes_to_its_grain_with_its_deadline()
    {
        await using var cluster = await TestCluster.AtLevelAsync(FeatureLevel.Times);
        var (a, grains) = (cluster["A"], new FakeGrains(A));
        a.Store.Grains = grains;
        var change = Set(a);
        var changing = ChangeAsync(a, change);
        var (key, came, deadline) = await grains.Changed.Task.Soon();
        Assert.Equal((K, change), (key, came));
        Assert.InRange(a.Cluster.Until(deadline), 1, a.Cluster.Timing.Operation);
        grains.Result.SetResult(Committed);
        Assert.Equal(Committed, await changing);
    }

    [Theory]
    [InlineData(FeatureLevel.Times, false)]
    [InlineData(FeatureLevel.Fences, true)]
    public async Task A_bulk_change_skips_the_grain_only_for_a_new_key_and_once_all_nodes_know_the_hint(
        int level, bool skips)
    {
        await using var cluster = await TestCluster.AtLevelAsync(level);
        var (a, b, grains) = (cluster["A"], cluster["B"], new FakeGrains(B));
        (a.Store.Grains, b.Store.Grains) = (new FakeGrains(B), grains);
        grains.Result.SetResult(Committed);
        Assert.Equal(skips, await ChangeAsync(a, Set(a) with { IsBulk = true }) != Committed);
        await Poll.UntilAsync("the owner has stored it", () => !skips || b.Replica.Store.Read(K)?.Entry is not null);
        Assert.Equal(Committed, await ChangeAsync(a, Set(a) with { IsBulk = true }));
    }

    [Theory]
    [InlineData(false), InlineData(true)]
    public async Task A_bulk_delete_skips_the_grain_unless_a_proposer_holds_the_term(bool isHeld)
    {
        await using var cluster = await TestCluster.AtLevelAsync(FeatureLevel.Fences, TestCluster.Undisturbed);
        var (b, grains) = (cluster["B"], new FakeGrains(B));
        using var proposer = new KeyProposer(K, b.Cluster, b.Replica);
        await proposer.ProposeAsync(Set(b), b.Cluster.Deadline);
        if (!isHeld) proposer.Dispose();
        await Poll.UntilAsync("the owner has stored it", () => b.Replica.Store.Read(K)?.Entry?.Value is not null);
        b.Store.Grains = grains;
        grains.Result.SetResult(Committed);
        Assert.Equal(isHeld, await ChangeAsync(b, Change.Delete(b.Ids.Next()) with { IsBulk = true }) == Committed);
    }

    [Fact]
    public async Task A_change_of_a_key_of_another_node_goes_to_its_grain_there()
    {
        await using var cluster = await TestCluster.AtLevelAsync(FeatureLevel.Times);
        var (a, b, grains) = (cluster["A"], cluster["B"], new FakeGrains(B));
        (a.Store.Grains, b.Store.Grains) = (new FakeGrains(B), grains);
        var change = Set(a);
        var changing = ChangeAsync(a, change);
        var (key, came, deadline) = await grains.Changed.Task.Soon();
        Assert.Equal((K, change), (key, came));
        Assert.InRange(b.Cluster.Until(deadline), 1, b.Cluster.Timing.Operation);
        grains.Result.SetResult(Committed);
        Assert.Equal(Committed, await changing);
    }

    /// <remarks>docs/internals/protocol.md, rule R17.</remarks>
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
        await using var cluster = await TestCluster.AtLevelAsync(FeatureLevel.Times);
        var a = cluster["A"];
        a.Store.Grains = new FakeGrains(B);
        Assert.Equal(new WriteResult.Committed(1, true), await ChangeAsync(a, Set(a)));
        Assert.Equal("v", await cluster.GetAsync("A", K.Text));
    }

    /// <summary>Two nodes may see different silos for a moment.</summary>
    [Fact]
    public async Task A_forwarded_change_is_not_forwarded_again()
    {
        await using var cluster = await TestCluster.AtLevelAsync(FeatureLevel.Times);
        var (a, b) = (cluster["A"], cluster["B"]);
        (a.Store.Grains, b.Store.Grains) = (new FakeGrains(B), new FakeGrains(A));
        Assert.Equal(new WriteResult.Committed(1, true), await ChangeAsync(a, Set(a)));
    }

    [Theory]
    [InlineData("B")]
    [InlineData("Z")]
    public async Task A_change_that_cannot_be_sent_to_its_owner_is_proposed_by_this_node(string owner)
    {
        await using var cluster = await TestCluster.AtLevelAsync(FeatureLevel.Times);
        var a = cluster["A"];
        await cluster.StopAsync("B");
        await Poll.UntilAsync("the break is noticed", () => !a.Cluster.Links[1].IsReachable);
        a.Store.Grains = new FakeGrains(NodeId.Parse(owner));
        Assert.Equal(new WriteResult.Committed(1, true), await ChangeAsync(a, Set(a)));
    }

    [Fact]
    public async Task A_change_whose_owner_is_lost_is_unknown_and_is_not_proposed_again()
    {
        await using var cluster = await TestCluster.AtLevelAsync(FeatureLevel.Times);
        var (a, grains) = (cluster["A"], new FakeGrains(B));
        (a.Store.Grains, cluster["B"].Store.Grains) = (new FakeGrains(B), grains);
        var changing = ChangeAsync(a, Set(a));
        await grains.Changed.Task.Soon();
        await cluster.StopAsync("B");
        Assert.IsType<WriteResult.Unknown>(await changing);
        Assert.Null(await cluster.GetAsync("A", K.Text));
    }

    [Fact]
    public async Task A_grain_that_fails_leaves_the_change_unknown_unless_the_chosen_entry_has_it()
    {
        await using var cluster = await TestCluster.AtLevelAsync(FeatureLevel.Times);
        var (a, change) = (cluster["A"], Set(cluster["A"]));
        a.Store.Grains = new FakeGrains(A) { Result = Failed() };
        Assert.IsType<WriteResult.Unknown>(await ChangeAsync(a, change));
        Assert.IsType<WriteResult.Committed>(await a.Store.Quorum.ChangeAsync(K, change, a.Cluster.Deadline));
        a.Store.Grains = new FakeGrains(A) { Result = Failed() };
        Assert.Equal(new WriteResult.Committed(1, true), await ChangeAsync(a, change));
    }

    [Fact]
    public async Task A_failing_grain_of_an_owner_does_not_break_the_stream()
    {
        await using var cluster = await TestCluster.AtLevelAsync(FeatureLevel.Times);
        var a = cluster["A"];
        (a.Store.Grains, cluster["B"].Store.Grains) = (new FakeGrains(B), new FakeGrains(B) { Result = Failed() });
        Assert.IsType<WriteResult.Unknown>(await ChangeAsync(a, Set(a)));
        a.Store.Grains = null;
        Assert.IsType<WriteResult.Committed>(await cluster.SetAsync("A", "other", "v"));
    }

    [Fact]
    public async Task An_operation_that_arrives_after_its_deadline_is_not_started()
    {
        await using var cluster = await TestCluster.AtLevelAsync(FeatureLevel.Times);
        var b = cluster["B"];
        var late = b.Cluster.UnixNow - 5000;
        var (written, shown) = (Reply(), Reply());
        await b.Store.Owners.AnswerAsync(new PeerRequest.Forward(K, Set(b), late), written.SetResult).Soon();
        await b.Store.Owners.AnswerAsync(new PeerRequest.Forward(K, null, late), shown.SetResult).Soon();
        var result = Assert.IsType<PeerReply.Written>(await written.Task).Result;
        Assert.IsType<WriteResult.NotApplied>(result);
        Assert.IsType<ReadResult.Unavailable>(Assert.IsType<PeerReply.Shown>(await shown.Task).Result);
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
            new(A, "", addresses, TestCluster.Quick), disk, NullLoggerFactory.Instance, TimeProvider.System, fatal.Add);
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
        await using var cluster = await TestCluster.AtLevelAsync(FeatureLevel.Times);
        var (store, old, current) = (cluster["A"].Store, new FakeGrains(A), new FakeGrains(A));
        store.Grains = old;
        store.Grains = current;
        store.Detach(old);
        Assert.Same(current, store.Grains);
        store.Detach(current);
        Assert.Null(store.Grains);
    }

    private static Change Set(ReplicaHost host) => Change.Set(host.Ids.Next(), Bench.Text("v"));

    private static Task<WriteResult> ChangeAsync(ReplicaHost host, Change change) =>
        host.Store.ChangeAsync(K, change, CancellationToken.None).AsTask().Soon();

    private static TaskCompletionSource<WriteResult> Failed()
    {
        var failed = new TaskCompletionSource<WriteResult>();
        failed.SetException(new InvalidOperationException("a bug"));
        return failed;
    }

    private sealed class FakeGrains(NodeId owner) : IKeyGrains
    {
        public int Active => 0;

        public TaskCompletionSource<(Key, Change, Deadline)> Changed { get; } = new();

        public TaskCompletionSource<WriteResult> Result { get; init; } = new();

        public NodeId? OwnerOf(Key key) => owner;

        public Task<WriteResult> ChangeAsync(Key key, Change change, Deadline deadline)
        {
            Changed.TrySetResult((key, change, deadline));
            return Result.Task;
        }

        public Task<ReadResult> ReadAsync(Key key, Deadline deadline) =>
            Task.FromResult<ReadResult>(new ReadResult.Absent());
    }
}
