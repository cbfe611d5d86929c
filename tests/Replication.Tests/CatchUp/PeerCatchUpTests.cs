using OrleansKv.Consensus;
using OrleansKv.Replication.Peers;
using OrleansKv.Replication.Replicas;
using OrleansKv.Replication.Support;
using OrleansKv.Storage;
using OrleansKv.TestKit.Stores;

namespace OrleansKv.Replication.CatchUp;

/// <summary>Catch-up of A from B, which is a store in memory that answers immediately.</summary>
/// <remarks>docs/internals/protocol/replicas.md, rules R31 to R33.</remarks>
public sealed class PeerCatchUpTests : IAsyncDisposable
{
    private readonly Bench _bench = new();
    private readonly GatedStore _own;
    private readonly Replica _replica;
    private readonly CancellationTokenSource _stop = new();
    private readonly List<Key> _repaired = [];
    private PeerCatchUp _catchUp;
    private Task _running = Task.CompletedTask;
    private bool _repairs = true;
    private int _had;

    public PeerCatchUpTests()
    {
        _own = new(_bench.Links[0].Store); // the group's own epoch is this store's
        _replica = new(_own, e => throw e);
        _catchUp = Make();
    }

    private InstantLink Peer => _bench.Links[1];

    private MemoryStore Theirs => Peer.Store;

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _running.Soon();
        _replica.Dispose();
        _stop.Dispose();
    }

    [Fact]
    public async Task Everything_that_the_peer_stored_arrives_over_many_pages_including_tombstones()
    {
        Theirs.PutAll(Samples.Keys(1300), 1, "x");
        for (var i = 0; i < 1300; i += 10) Theirs.Put(Samples.Key(i), Samples.Accepted(2, (string?)null));
        await RunToEndAsync();
        for (var i = 0; i < 1300; i++) Assert.Equal(Theirs.Read(Samples.Key(i)), _own.Read(Samples.Key(i)));
        Assert.Equal(0, _catchUp.Lag);
    }

    [Fact, Trait("Tier", "2")]
    public async Task The_differences_that_censuses_reveal_are_fetched_one_page_at_a_time()
    {
        const int Common = 4200; // with fewer rows, a scan would be cheaper than the comparison (rule R160)
        const int Missed = Limits.PageKeys + 10;
        _bench.Links[0].Store.PutAll(Samples.Keys(Common), 1, "x");
        Theirs.PutAll(Samples.Keys(Common), 1, "x");
        Theirs.PutAll(Samples.Keys(1), 2, "y");
        Peer.Instead = request =>
        {
            // The second request for a census is the first one of the comparison.
            if (request is PeerRequest.Heads && Peer.Requests.OfType<PeerRequest.Heads>().Count() == 2)
                Theirs.PutAll(Samples.Keys(Missed), 3, "z");
            return null;
        };
        _catchUp = Make(beginsSorted: true);

        await RunToEndAsync();

        var fetches = Peer.Requests.OfType<PeerRequest.Entries>();
        Assert.Equal([Limits.PageKeys, 10], fetches.Select(fetch => fetch.Keys.Count));
        Assert.Empty(Peer.Requests.OfType<PeerRequest.Copy>());
        Assert.All(Samples.Keys(Missed), key => Assert.Equal(Theirs.Read(key), _own.Read(key)));
    }

    [Fact]
    public async Task A_page_that_ends_exactly_at_the_peers_last_change_is_the_last()
    {
        Theirs.PutAll(Samples.Keys(PeerCatchUp.ShortPage), 1, "x");
        await RunToEndAsync();
        Assert.Equal(PeerCatchUp.ShortPage, Progress);
        Assert.Single(Peer.Requests.OfType<PeerRequest.Changes>());
    }

    [Fact]
    public async Task Erased_rows_leave_no_record_and_the_progress_passes_them()
    {
        Theirs.Put(Samples.Key(1), Samples.Accepted(1, "x"));
        Theirs.Put(Samples.Key(1), null);
        await RunToEndAsync();
        Assert.Equal(2, Progress);
    }

    [Fact]
    public async Task Rows_only_promised_are_passed_over_and_leave_nothing_behind()
    {
        Theirs.Put(Samples.Key(1), Samples.PromisedOnly(9));
        await RunToEndAsync();
        Assert.Equal(1, Progress);
        Assert.Null(_own.Read(Samples.Key(1)));
        Assert.Empty(Peer.Requests.OfType<PeerRequest.Entries>());
    }

    [Fact]
    public async Task A_row_of_an_older_clear_epoch_is_not_brought_back()
    {
        Theirs.Put(Samples.Key(1), Samples.Accepted(9, "cleared"));
        _own.Commit(new() { State = new(2, default) });
        await RunToEndAsync();
        Assert.Null(_own.Read(Samples.Key(1)));
    }

    [Fact]
    public async Task A_missed_clear_is_caught_up_with_the_first_record()
    {
        Theirs.Commit(new() { State = new(2, default) });
        var ballot = new Ballot(4, Samples.B, 1, 1);
        Theirs.Put(Samples.Key(1), new Register(ballot, ballot, new(2, 7, Bench.Text("new"), 0, 6, [])));
        await RunToEndAsync();
        Assert.Equal(2, _own.State.Epoch);
        Assert.Equal("new", Bench.TextOf(_replica.ReadLocal(Samples.Key(1))));
    }

    [Fact]
    public async Task A_higher_ballot_of_a_cleared_epoch_does_not_hide_the_peers_entry_of_this_one()
    {
        _own.Put(Samples.Key(1), Samples.Accepted(3, "cleared"));
        _own.Commit(new() { State = new(2, default) });
        Theirs.Commit(new() { State = new(2, default) });
        var ballot = new Ballot(2, Samples.B, 1, 1);
        Theirs.Put(Samples.Key(1), new Register(ballot, ballot, new(2, 7, Bench.Text("new"), 0, 6, [])));
        await RunToEndAsync();
        Assert.Equal(
            Samples.Key(1), Assert.Single(_repaired)); // its promise refuses the record, so the key is settled again
    }

    [Fact]
    public async Task Nor_does_that_ballot_hide_the_entry_if_the_clear_comes_during_a_copy()
    {
        _own.Put(Samples.Key(1), Samples.Accepted(3, "never chosen"));
        var epochOfPing = Theirs.State.Epoch;
        Theirs.Commit(new() { State = new(2, default) });
        var ballot = new Ballot(2, Samples.B, 1, 1);
        Theirs.Put(Samples.Key(1), new Register(ballot, ballot, new(2, 7, Bench.Text("new"), 0, 6, [])));

        Assert.True(await _catchUp.TryCopyAsync(epochOfPing, _stop.Token).Soon());

        Assert.Equal("new", Bench.TextOf(_replica.ReadLocal(Samples.Key(1))));
    }

    [Fact]
    public async Task An_entry_that_this_replica_has_already_is_not_fetched()
    {
        Theirs.PutAll(Samples.Keys(10), 1, "x");
        _own.PutAll(Samples.Keys(9), 1, "x");
        await RunToEndAsync();
        Assert.Single(Peer.Requests.OfType<PeerRequest.Entries>().SelectMany(asked => asked.Keys));
    }

    [Fact]
    public async Task A_record_refused_for_a_higher_promise_is_repaired_before_the_progress_advances()
    {
        Theirs.Put(Samples.Key(1), Samples.Accepted(1, "x"));
        _own.Put(Samples.Key(1), Samples.PromisedOnly(5));
        _repairs = false;
        Start();
        await Poll.UntilAsync("a repair is tried", () => _repaired.Count >= 1);
        Assert.Equal(0, Progress);
        Assert.False(_catchUp.IsCaughtUp);
        _repairs = true;
        await EndAsync();
        Assert.Equal(1, Progress);
        Assert.All(_repaired, key => Assert.Equal(Samples.Key(1), key));
    }

    [Fact]
    public async Task Progress_is_durable_and_nothing_is_read_again_after_a_restart()
    {
        Theirs.PutAll(Samples.Keys(1300), 1, "x");
        await RunToEndAsync();
        await _stop.CancelAsync();
        await _running.Soon();
        _bench.Forget();
        _catchUp = Make();
        using var again = new CancellationTokenSource();
        var running = _catchUp.RunAsync(() => true, again.Token);
        await Poll.UntilAsync("it is caught up", () => _catchUp.IsCaughtUp);
        await again.CancelAsync();
        await running.Soon();
        Assert.Empty(Peer.Requests);
    }

    [Fact]
    public async Task A_stored_position_that_the_disk_has_not_reached_is_dropped()
    {
        _own.Commit(Batch(new(Samples.B, Theirs.Identity.DiskId, 1_000_000)));
        Theirs.Put(Samples.Key(1), Samples.Accepted(1, "x"));
        await RunToEndAsync();
        Assert.NotNull(_own.Read(Samples.Key(1)));
        Assert.Equal(1, Progress);
    }

    [Fact]
    public async Task Another_disk_of_the_same_peer_is_read_from_the_start()
    {
        _own.Commit(Batch(new(Samples.B, Guid.NewGuid(), 1_000_000)));
        Theirs.Put(Samples.Key(1), Samples.Accepted(1, "x"));
        await RunToEndAsync();
        Assert.NotNull(_own.Read(Samples.Key(1)));
    }

    [Fact]
    public async Task A_break_leaves_the_progress_at_the_last_page_and_the_rest_follows_later()
    {
        Theirs.PutAll(Samples.Keys(1300), 1, "x");
        Peer.Instead = request => request is PeerRequest.Changes { Since: > 0 }
            ? new PeerReply.Unreachable("lost")
            : null;
        Start();
        await Poll.UntilAsync("one page is through", () => Progress == PeerCatchUp.ShortPage);
        Assert.False(_catchUp.IsCaughtUp);
        Peer.Instead = null;
        await EndAsync();
        Assert.Equal(1300, Progress);
    }

    [Fact]
    public async Task On_a_full_disk_deletes_pass_the_values_that_are_refused_and_those_follow_once_there_is_room()
    {
        _own.PutAll(Samples.Keys(700), 1, "old");
        Theirs.PutAll(Samples.Keys(600), 2, "new");
        for (var i = 600; i < 700; i++) Theirs.Put(Samples.Key(i), Samples.Accepted(2, (string?)null));
        _own.Room = DiskRoom.Full;
        Start();
        await PassUntilAsync(() => _own.Read(Samples.Key(699))!.Entry!.IsTombstone, "the deletes arrive");
        Assert.Equal(Samples.Accepted(1, "old"), _own.Read(Samples.Key(0)));
        Assert.Equal((0, 700, false), (Progress, _catchUp.Lag, _catchUp.IsCaughtUp));
        Theirs.Put(Samples.Key(0), Samples.Accepted(3, (string?)null));
        await PassUntilAsync(() => _own.Read(Samples.Key(0))!.Entry!.IsTombstone, "a later delete arrives too");
        _own.Room = DiskRoom.Ample;
        await EndAsync();
        for (var i = 0; i < 700; i++) Assert.Equal(Theirs.Read(Samples.Key(i)), _own.Read(Samples.Key(i)));
        Assert.Equal(Theirs.LastChange, Progress);
    }

    [Fact]
    public async Task On_a_disk_that_has_no_room_for_deletes_either_they_follow_before_values_do()
    {
        _own.PutAll(Samples.Keys(10), 1, "old");
        Theirs.PutAll(Samples.Keys(10), 2, null);
        for (var i = 0; i < 10; i++) Theirs.Put(Samples.Key(i), Samples.Accepted(2, (string?)null));
        _own.Room = DiskRoom.Exhausted;
        Start();
        var passes = 0;
        await PassUntilAsync(() => ++passes > 5, "it has tried");
        Assert.Equal((0, false), (Progress, _catchUp.IsCaughtUp));
        _own.Room = DiskRoom.Full;
        await PassUntilAsync(() => _own.Read(Samples.Key(9))!.Entry!.IsTombstone, "the deletes arrive");
    }

    [Fact]
    public async Task An_unreachable_peer_is_not_caught_up_with()
    {
        await RunToEndAsync();
        Peer.IsReachable = false;
        await PassUntilAsync(() => !_catchUp.IsCaughtUp, "the break is noticed");
    }

    [Fact]
    public async Task A_missed_clear_arrives_although_nothing_was_written_after_it()
    {
        _own.Put(Samples.Key(1), Samples.Accepted(1, "cleared"));
        Theirs.Commit(new() { State = new(2, default) });
        await RunToEndAsync();
        Assert.Equal(2, _own.State.Epoch);
    }

    [Fact]
    public async Task Missed_records_arrive_at_a_bounded_rate_whatever_else_is_stored()
    {
        const int Rate = 500, Burst = Rate, Missed = 3000;
        _own.PutAll(Samples.Keys(_had = 2000), 1, "x");
        Theirs.PutAll(Samples.Keys(_had + Missed), 1, "x");
        _catchUp = Make(Rate);
        var began = _bench.Clock.Now;
        Start();
        await PassUntilAsync(
            () =>
            {
                var allowed = Burst + (Rate * (_bench.Clock.Now - began) / 1000);
                Assert.InRange(Fetched, 0, allowed + 16);
                return _catchUp.IsCaughtUp;
            },
            "it is caught up");
        Assert.Equal(Missed, Fetched);
    }

    [Fact]
    public async Task A_new_disk_is_filled_even_if_clients_write_faster_than_the_bounded_rate()
    {
        const int Rate = 500, Written = 600;
        var (keys, seconds) = (2000, 0);
        Theirs.PutAll(Samples.Keys(keys), 1, "x");
        _catchUp = Make(Rate);
        var copying = _catchUp.TryCopyAsync(1, _stop.Token);
        await Poll.UntilAsync("the copy ends", () =>
        {
            if (copying.IsCompleted) return true;
            if (_bench.Time.Pending <= 0) return false; // only its pauses take time, however slow this machine is
            Assert.True(++seconds < 60, "clients are faster than the copy");
            Theirs.PutAll(Enumerable.Range(keys, Written).Select(Samples.Key), 1, "x");
            keys += Written;
            _bench.Pass(1000);
            return false;
        });
        Assert.True(await copying);
    }

    private int Fetched => (int)_own.Count - _had;

    private static StoreBatch Batch(PeerProgress progress)
    {
        var batch = new StoreBatch();
        batch.Progress.Add(progress);
        return batch;
    }

    private long Progress => _own.Progress(Samples.B, Theirs.Identity.DiskId);

    private PeerCatchUp Make(int recordsPerSecond = 0, bool beginsSorted = false) => new(
        Peer, Theirs.Identity.DiskId,
        () => new PeerStatus(true, Theirs.LastChange, 0, 0, 0, Theirs.State.Epoch, false), _replica, RepairAsync,
        _bench.Replicas, _bench.Terms, _bench.Clock, new(recordsPerSecond, _bench.Clock.Time, () => 0))
    {
        BeginsSorted = () => beginsSorted,
        PageRows = 16,
    };

    private Task<bool> RepairAsync(Key key)
    {
        lock (_repaired) _repaired.Add(key);
        // The identity is chosen above the promise, and reaches the peer.
        if (_repairs && Theirs.Read(key) is { Entry: { } entry })
        {
            var ballot = new Ballot(100, Samples.A, 1, 1);
            Theirs.Put(key, new Register(ballot, ballot, entry));
        }
        return Task.FromResult(_repairs);
    }

    private void Start() => _running = _catchUp.RunAsync(() => true, _stop.Token);

    private Task EndAsync() => PassUntilAsync(() => _catchUp.IsCaughtUp, "it is caught up");

    private Task RunToEndAsync()
    {
        Start();
        return EndAsync();
    }

    private Task PassUntilAsync(Func<bool> condition, string what) => Poll.UntilAsync(
        what, () =>
        {
            if (condition()) return true;
            _bench.Pass(_bench.Clock.Timing.CatchUp);
            return false;
        });
}
