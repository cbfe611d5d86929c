using OrleansKv.Consensus;
using OrleansKv.Replication.Peers;
using OrleansKv.Replication.Replicas;
using OrleansKv.Replication.Support;
using OrleansKv.Storage;
using OrleansKv.TestKit.Stores;

namespace OrleansKv.Replication.CatchUp;

/// <summary>A copies B in pages of ten rows.</summary>
/// <remarks>docs/internals/protocol/replicas.md, rule R117.</remarks>
public sealed class SortedCopyTests : IDisposable
{
    private const int Keys = 200;

    private readonly Bench _bench = new();
    private readonly List<Key> _left = [];
    private readonly Replica _replica;

    public SortedCopyTests()
    {
        _replica = new(Own, e => throw e);
        Peer.Store.PutAll(Samples.Keys(Keys).Reverse(), 2, "x");
    }

    private MemoryStore Own => _bench.Links[0].Store;

    private InstantLink Peer => _bench.Links[1];

    private int Pages => Peer.Requests.OfType<PeerRequest.Copy>().Count();

    public void Dispose() => _replica.Dispose();

    [Fact]
    public async Task Whatever_both_replicas_hold_this_one_ends_with_the_newer_entry_of_each_key()
    {
        HideChanges();
        for (var seed = 1; seed <= 30; seed++)
        {
            var random = new Random(seed);
            foreach (var key in random.GetItems([.. Samples.Keys(Keys + 9)], random.Next(seed * seed)))
            {
                var revision = random.Next(2, 6);
                (random.Next(2) == 0 ? Own : Peer.Store).Put(key, random.Next(3) switch
                {
                    0 => null,
                    1 => Samples.PromisedOnly(1),
                    _ => Samples.Accepted(revision, revision == 3 ? null : "x"),
                });
            }
            var newest = Ballots(Own).Zip(Ballots(Peer.Store), Ballot.Max).ToArray();
            Assert.Equal(Peer.Store.LastChange, await Make(settles: true).RunAsync(0, default));
            Assert.Equal(newest, Ballots(Own));
        }
    }

    [Fact]
    public async Task After_a_restart_the_rows_that_were_copied_are_passed_by_their_digests()
    {
        Peer.Instead = _ => Pages > 12 ? new PeerReply.Unreachable("down") : null;
        Assert.Null(await Make().RunAsync(0, default));
        Assert.Equal(120, Own.Count);
        Peer.Instead = null;
        Peer.Requests.Clear();
        Assert.Equal(Keys, await Make().RunAsync(0, default));
        Assert.Equal(Samples.Key(119).Text, Peer.Requests.OfType<PeerRequest.Copy>().First().After);
        Assert.Equal(Ballots(Peer.Store), Ballots(Own));
    }

    [Fact]
    public async Task Only_the_range_with_a_difference_is_copied()
    {
        HideChanges();
        Own.PutAll(Samples.Keys(Keys), 2, "x");
        Peer.Store.PutAll([Samples.Key(77)], 3, "y");
        await Make().RunAsync(0, default);
        Assert.Equal(PeerRequest.Heads.Pages, Pages);
        Assert.Equal(Ballots(Peer.Store), Ballots(Own));
    }

    [Theory]
    [InlineData(false), InlineData(true)]
    public async Task A_peer_that_differs_only_by_writes_in_flight_is_not_scanned(bool isAfterHandover)
    {
        if (isAfterHandover) Own.Commit(new() { State = Own.State with { Seal = new(1, Bench.A, 1, 0) } });
        Own.PutAll(Samples.Keys(Keys), 2, "x");
        var revision = 2;
        Peer.Instead = request =>
        {
            if (request is PeerRequest.Heads) Peer.Store.PutAll([Samples.Key(77)], ++revision, "y");
            return null;
        };
        Assert.Equal(Keys + 1, await Make(settles: true).RunAsync(0, default).Soon());
        Assert.Equal(Samples.Key(77), Assert.Single(_left));
        Assert.All(Peer.Requests.OfType<PeerRequest.Heads>(), request => Assert.True(request.MayCoverAll));
        Assert.Equal(0, Pages);
    }

    [Theory]
    [InlineData(3, false), InlineData(int.MaxValue, true)]
    public async Task A_peer_is_scanned_only_if_it_keeps_refusing_the_comparison(int refusals, bool isScanned)
    {
        Own.PutAll(Samples.Keys(Keys), 2, "x");
        Peer.Store.PutAll([Samples.Key(77)], 3, "y");
        Peer.Instead = request =>
            request is PeerRequest.Changes && refusals-- > 0 ? new PeerReply.Unreachable("down") : null;
        Assert.Equal(Keys + 1, await Make(settles: true).RunAsync(0, default).Soon());
        Assert.Equal(isScanned, Pages > 0);
    }

    [Fact]
    public async Task Nothing_counts_as_examined_while_a_differing_key_cannot_be_fetched()
    {
        Own.PutAll(Samples.Keys(Keys), 2, "x");
        Peer.Store.PutAll([Samples.Key(77)], 3, "y");
        Assert.Null(await Make().RunAsync(0, default).Soon());
        Assert.Equal(Samples.Key(77), Assert.Single(_left));
    }

    [Fact]
    public async Task A_full_disk_holds_the_pass_and_what_changed_meanwhile_is_left_to_catch_up()
    {
        var copy = Make();
        Own.Room = DiskRoom.Full;
        Assert.Null(await copy.RunAsync(0, default));
        Assert.Equal(Samples.Keys(10), _left);
        Peer.Store.PutAll(Samples.Keys(1), 3, "y");
        Own.Room = DiskRoom.Ample;
        Assert.Equal(Keys, await copy.RunAsync(0, default));
        Assert.Equal(Keys, Own.Count);
    }

    [Fact]
    public async Task A_disk_with_mostly_large_records_is_left_to_catch_up()
    {
        Peer.Instead = request => (PeerReply.Heads)Peer.Answer(request) with { IsSorted = false };
        Assert.Equal(0, await Make().RunAsync(0, default));
        Assert.Equal(0, Pages);
    }

    [Fact]
    public async Task Rows_of_a_missed_clear_that_could_not_be_stored_are_not_left_to_a_comparison_of_ballots()
    {
        HideChanges();
        Peer.Store.Commit(new() { State = new(2, default) });
        var ballot = new Ballot(1, Samples.B, 1, 1);
        Peer.Store.Put(Samples.Key(1), new Register(ballot, ballot, new(2, 7, Bench.Text("new"), 0, 6, [])));
        Assert.Throws<IOException>(() => _replica.Fail(new IOException())); // it now takes nothing, like a full queue

        Assert.Null(await Make(settles: true).RunAsync(0, default));
        Assert.Empty(_left);
    }

    [Fact]
    public void No_answer_reads_a_whole_page_of_large_values()
    {
        Peer.Store.PutAll(Samples.Keys(Keys), 3, new('x', Limits.ValueBytes));
        Assert.Single(HandoverScan.Copy(Peer.Store, new(null, Keys)).Held);
        Assert.Equal(Samples.Key(3).Text, HandoverScan.Heads(Peer.Store, new(null, Keys)).Of.Last);
        Assert.Equal(Samples.Key(3).Text, HandoverScan.Page(Peer.Store, new(new(1, default, 0), null, Keys)).Last);
    }

    private static IEnumerable<Ballot> Ballots(MemoryStore store) =>
        Samples.Keys(Keys + 9).Select(key => store.Read(key)?.Accepted ?? Ballot.None);

    /// <summary>Keeps the peer's census from being predicted, so that ranges are compared.</summary>
    private void HideChanges() =>
        Peer.Instead = request => request is PeerRequest.Changes ? new PeerReply.Changes([]) : null;

    /// <param name="settles">Whether a page with a refused row counts as done.</param>
    private SortedCopy Make(bool settles = false) =>
        new(Peer, _replica, _bench.Replicas, _bench.Terms, _bench.Clock, new(
            0, _bench.Clock.Time, () => 0), (rows, _) =>
        {
            _left.AddRange(rows.Select(row => row.Key));
            return Task.FromResult(settles);
        })
        { PageRows = 10 };
}
