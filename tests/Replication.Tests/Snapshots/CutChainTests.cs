using System.Threading.Channels;
using OrleansKv.Consensus;
using OrleansKv.Replication.Peers;
using OrleansKv.Replication.Replicas;
using OrleansKv.Replication.Support;
using OrleansKv.Storage;
using OrleansKv.TestKit.Stores;

namespace OrleansKv.Replication.Snapshots;

/// <summary>A's real replica in a cut with B, whose answer the test delays.</summary>
/// <remarks>docs/internals/protocol/backups.md, R79 to R81.</remarks>
public sealed class CutChainTests : IDisposable
{
    private static readonly Key K = Key.From("k");

    private readonly Bench _bench = new();
    private readonly MemoryStore _store = new(Bench.A, Guid.NewGuid());
    private readonly Channel<Action<PeerReply>> _asked = Channel.CreateUnbounded<Action<PeerReply>>();
    private readonly Replica _replica;
    private readonly CutChain _chain;
    private long _ballots;

    public CutChainTests()
    {
        _replica = new(_store, e => Assert.Fail(e.ToString()));
        _bench.Links[1].Takes = (_, reply) => _asked.Writer.TryWrite(reply);
        _chain = new(_bench.Replicas, _bench.Clock, _replica);
    }

    public void Dispose() => _replica.Dispose();

    [Fact]
    public async Task A_holder_commits_nothing_until_its_peer_has_answered_but_answers_reads_and_ends_other_chains()
    {
        var (cut, answer) = await BeginAsync(1);
        var write = WriteAsync();
        Assert.IsType<Reply.ReadAnswer>(await _replica.HandleCopyAsync(new Request.Read(K, 1, Ballot.None), 0).Soon());
        Assert.Null(await CutAsync(new(2, default)));
        Assert.False(write.IsCompleted);
        answer();
        Assert.Null(await cut);
        await write;
        Assert.Empty(Assert.IsType<PeerReply.Page>(Read(1)).Keys);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task An_answer_after_the_end_of_the_hold_counts_only_if_nothing_was_committed(bool isWritten)
    {
        var (cut, answer) = await BeginAsync(1);
        _bench.Pass(200);
        if (isWritten) await WriteAsync();
        answer();
        Assert.Equal(isWritten, (await cut)?.Contains("B did not take", StringComparison.Ordinal) ?? false);
        Assert.Equal(isWritten ? 0 : 1, _replica.Snapshots.Count);
    }

    [Fact]
    public async Task A_hold_for_another_backup_does_not_count()
    {
        var (first, late) = await BeginAsync(1);
        _bench.Pass(1000);
        await WriteAsync();
        var (second, answer) = await BeginAsync(2);
        late();
        answer();
        Assert.NotNull(await first);
        Assert.Null(await second);
    }

    [Fact]
    public async Task A_replica_holds_at_most_once_a_second()
    {
        (await BeginAsync(1)).Answer();
        _bench.Pass(999);
        var (cut, answer) = await BeginAsync(2);
        await WriteAsync();
        answer();
        Assert.NotNull(await cut);
    }

    [Fact]
    public async Task A_replica_in_another_configuration_gives_no_snapshot()
    {
        foreach (var rest in new[] { default, NodeSet.Of([Samples.B]) })
            Assert.Contains("another configuration", await CutAsync(new(1, rest) { ConfigurationEpoch = 2 }));
        Assert.Equal(0, _replica.Snapshots.Count);
        await WriteAsync();
    }

    [Fact]
    public void A_chain_in_a_joint_configuration_is_a_majority_of_both_sets()
    {
        var bench = new Bench(voters: 6);
        var (old, next) = (new NodeSet(0b1110), new NodeSet(0b111_0000));
        var joint = bench.Replicas.Quorum with { Old = new(old), New = new(next) };
        for (var turn = 0; turn < 6; turn++)
        {
            var chain = bench.Replicas.SmallestQuorum(joint, _ => true, turn)!.Value;
            Assert.Equal((true, 2, 2), (chain.Contains(Bench.A), (chain & old).Count, (chain & next).Count));
        }
        bench.Links[4].IsReachable = bench.Links[5].IsReachable = false;
        Assert.Null(bench.Replicas.SmallestQuorum(joint, _ => true, 0));
    }

    [Fact]
    public async Task A_snapshot_is_dropped_when_it_is_unused_and_only_so_many_are_kept()
    {
        for (var id = 1; id <= ReplicaSnapshots.MaxKept; id++) Assert.Null(await CutAsync(new(id, default)));
        Assert.Contains("already keeps", await CutAsync(new(99, default)));
        for (var second = 0; second <= ReplicaSnapshots.MaxIdle; second++)
        {
            Assert.IsType<PeerReply.Page>(Read(1));
            _replica.Snapshots.Tick();
        }
        Assert.Equal(1, _replica.Snapshots.Count);
        Assert.Contains("no longer has", Assert.IsType<PeerReply.Snapshot>(Read(2)).Problem);
    }

    [Fact]
    public async Task On_a_nearly_full_disk_a_snapshot_is_kept_until_the_room_shrinks()
    {
        _store.Room = DiskRoom.Low;
        Assert.Null(await CutAsync(new(1, default)));
        _replica.Snapshots.Tick();
        Assert.IsType<PeerReply.Page>(Read(1));
        _store.Room = DiskRoom.Full;
        _replica.Snapshots.Tick();
        Assert.Equal(0, _replica.Snapshots.Count);
    }

    [Fact]
    public async Task A_page_says_whether_the_replica_has_served_clients_since_the_previous_one()
    {
        await CutAsync(new(1, default));
        await WriteAsync();
        Assert.Equal([true, false], new[] { Read(1), Read(1) }.Select(page => ((PeerReply.Page)page).IsBusy));
    }

    [Fact]
    public async Task A_replica_that_holds_can_be_closed()
    {
        await BeginAsync(1);
        await Task.Run(_replica.Dispose).Soon();
        Assert.Equal(0, _replica.Snapshots.Count);
    }

    /// <summary>Returns when A has its snapshot, and has asked B.</summary>
    private async Task<(Task<string?> Cut, Action Answer)> BeginAsync(long id)
    {
        var cut = CutAsync(new(id, NodeSet.Of([Samples.B])));
        var reply = await _asked.Reader.ReadAsync().AsTask().Soon();
        return (cut, () => reply(new PeerReply.Snapshot(null)));
    }

    /// <returns>Why it failed.</returns>
    private Task<string?> CutAsync(PeerRequest.Cut cut)
    {
        var done = new TaskCompletionSource<string?>(TaskCreationOptions.RunContinuationsAsynchronously);
        _chain.Answer(cut, reply => done.SetResult(CutChain.ProblemOf(reply)));
        return done.Task.Soon();
    }

    private Task<Reply> WriteAsync() =>
        _replica.HandleCopyAsync(new Request.Prepare(K, 1, new(++_ballots, Bench.A, 1, 0)), 0).Soon();

    private PeerReply Read(long id) =>
        _replica.Snapshots.Read(new PeerRequest.Page(KeySelection.Of(new("", null, 1)), 10, 1000) { Snapshot = id });
}
