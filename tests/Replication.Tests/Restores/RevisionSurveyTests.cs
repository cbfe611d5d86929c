using OrleansKv.Consensus;
using OrleansKv.Replication.Hosts;
using OrleansKv.Replication.Peers;
using OrleansKv.Replication.Replicas;
using OrleansKv.Replication.Support;

namespace OrleansKv.Replication.Restores;

/// <summary>A is asked, and has missed what B and C chose; C is down.</summary>
/// <remarks>docs/backup.md, The revision floor.</remarks>
public sealed class RevisionSurveyTests : IDisposable
{
    private static readonly Key Lock = Key.From("lock");

    private readonly Bench _bench = new();
    private readonly Replica _replica;
    private bool _isTidy = true;

    public RevisionSurveyTests()
    {
        _replica = new(_bench.Links[0].Store, e => throw e);
        _bench.Links[2].IsReachable = false;
        B.Instead = request => request is PeerRequest.AskCopyPoint ? Point : null;
    }

    private InstantLink B => _bench.Links[1];

    private PeerReply Point => new PeerReply.CopyPoint(B.Store.State.Epoch, B.Store.State.Floor.Revision, _isTidy);

    public void Dispose() => _replica.Dispose();

    [Fact]
    public async Task A_tombstone_that_only_a_peer_holds_counts_on_whatever_page_it_is()
    {
        for (var i = 0; i < Limits.PageKeys; i++) Delete(B, Key.From($"k{i}"), 2);
        Delete(_bench.Links[0], Lock, 3);
        Delete(B, Lock, 31);
        Assert.Equal(31, await RunAsync());
        Delete(B, Applications.Stored("shop", Lock), 40);
        Assert.Equal(40, await RunAsync());
    }

    [Fact]
    public async Task What_this_replica_holds_counts_and_is_not_fetched()
    {
        Delete(_bench.Links[0], Lock, 31);
        Delete(B, Lock, 30);
        Assert.Equal(31, await RunAsync());
        Assert.Empty(B.Of<Request.Read>());
    }

    [Fact]
    public async Task A_tombstone_that_the_peer_erases_meanwhile_counts()
    {
        Delete(B, Lock, 31);
        B.Instead = request =>
        {
            if (request is PeerRequest.Changes) Apply(B, new Request.Erase(Lock, 1, BallotOf(31)));
            return request is PeerRequest.AskCopyPoint ? Point : null;
        };
        Assert.Equal(31, await RunAsync());
        Assert.Null(B.Store.Read(Lock));
    }

    [Fact]
    public async Task After_a_clear_it_waits_until_the_peer_has_erased_the_cleared_rows()
    {
        Delete(B, Lock, 31);
        Apply(B, new Request.InstallEpoch(2));
        _isTidy = false;
        var running = RunAsync();
        Assert.False(running.IsCompleted);
        Apply(B, new Request.Erase(Lock, 2, BallotOf(31)));
        _isTidy = true;
        _bench.Pass(1000);
        Assert.Equal(31, await running);
    }

    [Fact]
    public async Task Without_a_majority_or_without_a_vote_there_is_no_answer()
    {
        _bench.HasVote = false;
        Assert.Null(await RunAsync());
        (_bench.HasVote, B.IsReachable) = (true, false);
        var running = RunAsync();
        _bench.Pass(_bench.Clock.Timing.Operation);
        Assert.Null(await running);
    }

    [Fact]
    public async Task A_node_that_was_down_knows_of_deleted_and_cleared_keys_and_of_the_floor_of_a_restore()
    {
        await using var cluster = await HostCluster.FormedAsync("A", "B", "C");
        await cluster.StopAsync("A");
        for (var i = 0; i < 4; i++) await cluster.SetAsync("B", "cleared", "v");
        // Not always revision 5: the first put skips a number if it meets the takeover from A, which owns the key.
        var cleared = Assert.IsType<Outcome.Committed>(await cluster.SetAsync("B", "cleared", "v"));
        await cluster["B"].Store.ClearAsync(0, default);
        await cluster.StartAsync("A");
        await cluster.ReadyAsync("A", "B", "C");
        Assert.Equal(cleared.Revision, await cluster["A"].Store.HighestRevisionAsync(default));

        await cluster.StopAsync("A");
        await cluster["B"].Store.ClearAsync(100, default);
        await cluster.SetAsync("B", "k", "v");
        var deleted = Assert.IsType<Outcome.Committed>(await cluster.DeleteAsync("B", "k"));
        await cluster.StartAsync("A");
        await cluster.ReadyAsync("A", "B", "C");
        Assert.InRange(deleted.Revision, 102, 103);
        Assert.Equal(deleted.Revision, await cluster["A"].Store.HighestRevisionAsync(default));
    }

    private static Ballot BallotOf(long revision) => new(revision, NodeId.Parse("B"), 1, 1);

    private static void Delete(InstantLink at, Key key, long revision)
    {
        var epoch = ClearEpochs.Of(key, at.Store.State.Epoch);
        Apply(at, new Request.Accept(key, epoch, BallotOf(revision), Entry.Unwritten(epoch, revision)));
    }

    private static void Apply(InstantLink at, Request request) => at.Answer(new PeerRequest.Protocol(request));

    private Task<long?> RunAsync() =>
        new RevisionSurvey(_bench.Role, _bench.Replicas, _bench.Clock, _replica).RunAsync(default).Soon();
}
