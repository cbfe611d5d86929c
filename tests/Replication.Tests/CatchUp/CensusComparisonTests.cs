using OrleansKv.Replication.Peers;
using OrleansKv.Replication.Replicas;
using OrleansKv.Replication.Support;
using OrleansKv.Storage;
using OrleansKv.TestKit.Stores;

namespace OrleansKv.Replication.CatchUp;

/// <summary>A compares itself with B. Both have equal rows, enough for windows of two and eight changes.</summary>
/// <remarks>docs/internals/protocol/replicas.md, rule R160.</remarks>
public sealed class CensusComparisonTests : IDisposable
{
    private const int Keys = 200;

    private readonly Bench _bench = new(timing: new(CatchUp: 60_000));
    private readonly Replica _replica;
    private bool _isSorted = true;

    public CensusComparisonTests()
    {
        _replica = new(Own, e => throw e);
        Own.PutAll(Samples.Keys(Keys), 2, "x");
        Peer.Store.PutAll(Samples.Keys(Keys), 2, "x");
    }

    private MemoryStore Own => _bench.Links[0].Store;

    private InstantLink Peer => _bench.Links[1];

    private int Probes => Peer.Requests.OfType<PeerRequest.Heads>().Count();

    public void Dispose() => _replica.Dispose();

    [Fact]
    public async Task Updated_deleted_and_new_keys_differ_and_a_promise_does_not()
    {
        Peer.Store.Put(Samples.Key(1), Samples.Accepted(3, "y"));
        Peer.Store.Put(Samples.Key(2), Samples.Accepted(3, text: null));
        Peer.Store.Put(Samples.Key(Keys), Samples.Accepted(3, "y"));
        Peer.Store.Put(Samples.Key(Keys + 1), Samples.PromisedOnly(3));
        await AssertDifferencesAsync(1, 2, Keys);
    }

    [Fact]
    public async Task A_change_after_the_census_does_not_spoil_the_match()
    {
        Peer.Store.PutAll([Samples.Key(1)], 3, "y");
        Peer.Instead = request =>
        {
            if (request is PeerRequest.Changes) Peer.Store.PutAll([Samples.Key(2)], 3, "y");
            return null;
        };
        await AssertDifferencesAsync(1);
    }

    [Fact]
    public async Task A_busy_peer_is_followed_until_it_has_an_entry_that_it_missed()
    {
        Own.PutAll([Samples.Key(1)], 3, "y");
        var probes = 0;
        Peer.Instead = request =>
        {
            if (request is not PeerRequest.Heads) return null;
            probes++;
            Peer.Store.PutAll([Samples.Key(2)], 2 + probes, "z");
            if (probes == 3) Peer.Store.PutAll([Samples.Key(1)], 3, "y");
            return null;
        };
        await AssertDifferencesAsync(2);
    }

    [Theory]
    [InlineData(0), InlineData(1)]
    public async Task Nothing_is_concluded_if_either_replica_lacks_an_old_key(int lacking)
    {
        _bench.Links[lacking].Store.Damage(Samples.Key(1), null);
        Peer.Store.PutAll([Samples.Key(2)], 3, "y");
        await AssertUnmatchedAsync();
    }

    [Fact]
    public async Task Nothing_is_concluded_if_one_replica_matches_and_another_does_not()
    {
        var other = _bench.Links[2];
        other.Store.PutAll(Samples.Keys(Keys), 2, "x");
        other.Store.Damage(Samples.Key(1), null);
        await AssertDifferencesAsync();
        Assert.Equal(CensusComparison.Result.Unmatched, await CompareAsync(Peer, other));
        Assert.Equal(CensusComparison.Result.Unmatched, await CompareAsync(other, Peer));
    }

    [Fact]
    public async Task A_refusal_is_not_a_mismatch()
    {
        Peer.IsReachable = false;
        Assert.Equal(CensusComparison.Result.Unanswered, await CompareAsync(Peer));
    }

    [Fact, Tier(2)]
    public async Task A_busy_peer_that_never_matches_gets_sixty_probes_per_attempt_with_short_pauses()
    {
        Peer.Instead = request =>
        {
            Peer.Store.PutAll([Samples.Key(2)], 2 + Probes, "z");
            return request is PeerRequest.Changes ? new PeerReply.Changes([]) : null;
        };
        await AssertUnmatchedAsync();
        Assert.Equal(2 * 60, Probes);
        Assert.Equal(TimeSpan.FromMilliseconds(50), _bench.Time.LastDelay);
    }

    [Theory]
    [InlineData(DiskRoom.Low, 1), InlineData(DiskRoom.Ample, Keys / 2)]
    internal async Task A_comparison_ends_when_space_is_needed_or_after_too_many_lookups(DiskRoom room, int writes)
    {
        Peer.Store.Damage(Samples.Key(Keys - 20), null);
        Peer.Instead = _ =>
        {
            Own.Room = room;
            Peer.Store.PutAll(Samples.Keys(writes), 2 + Probes, "z");
            return null;
        };
        await AssertUnmatchedAsync();
        Assert.Equal(1, Probes);
    }

    [Fact]
    public async Task A_disk_of_large_records_is_not_probed()
    {
        _isSorted = false;
        await AssertUnmatchedAsync();
        Assert.Equal(0, Probes);
    }

    private async Task AssertUnmatchedAsync() =>
        Assert.Equal(CensusComparison.Result.Unmatched, await CompareAsync(Peer));

    private async Task AssertDifferencesAsync(params int[] expected)
    {
        var found = (await CompareAsync(Peer)).Differences;
        Assert.NotNull(found);
        Assert.Equal(expected.Select(number => Samples.Key(number)), found.Select(row => row.Key));
    }

    private Task<CensusComparison.Result> CompareAsync(params InstantLink[] links)
    {
        var request = new PeerRequest.Heads(null, Keys) { MayCoverAll = true };
        var peers = new List<(IReplicaLink, PeerReply.Heads)>();
        foreach (var link in links)
            peers.Add((link, HandoverScan.Heads(link.Store, request) with { IsSorted = _isSorted }));
        var comparison = new CensusComparison(_replica, _bench.Replicas, _bench.Clock, request, firstWindow: 2);
        return _bench.PassUntilAsync(comparison.FindDifferencesAsync(peers, default), step: 50);
    }
}
