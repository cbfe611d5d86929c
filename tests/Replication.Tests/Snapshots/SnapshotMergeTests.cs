using OrleansKv.Consensus;
using OrleansKv.Replication.Peers;
using OrleansKv.Replication.Support;
using OrleansKv.Storage;
using OrleansKv.TestKit.Stores;

namespace OrleansKv.Replication.Snapshots;

/// <summary>The snapshots of A and B make a backup; C is outside the cut.</summary>
/// <remarks>docs/internals/protocol/backups.md, R82 to R85.</remarks>
public sealed class SnapshotMergeTests
{
    private readonly Bench _bench = new();

    private MemoryStore A => _bench.Links[0].Store;

    private MemoryStore B => _bench.Links[1].Store;

    [Fact]
    public async Task The_highest_accepted_ballot_wins_and_not_a_revision_a_promise_or_a_floor()
    {
        A.Accept("revision", ballot: 1, "lost", revision: 9);
        B.Accept("revision", ballot: 2, "won", revision: 3);
        A.Accept("promise", ballot: 1, "lost");
        A.Put(Key.From("promise"), A.Read(Key.From("promise"))! with { Promised = new(50, Bench.A, 1, 0) });
        B.Accept("promise", ballot: 2, "won");
        A.Accept("floor", ballot: 1, "won");
        B.Commit(new() { State = B.State with { Floor = new(new(50, Bench.A, 1, 0), 0) } });
        var page = await ReadAsync();
        Assert.Equal(["floor=won", "promise=won", "revision=won"], Shown(page));
        Assert.Equal(3, page!.Disputed);
    }

    [Fact]
    public async Task A_tombstone_under_the_highest_ballot_deletes_the_key_and_raises_the_floor()
    {
        A.Accept("a", ballot: 1, "old");
        B.Accept("a", ballot: 2, null, revision: 70);
        A.Accept("b", ballot: 2, null);
        B.Accept("b", ballot: 1, "old");
        var page = await ReadAsync();
        Assert.Empty(page!.Records.Decode());
        Assert.Equal(70, page.HighestRevision);
        A.Commit(new() { State = A.State with { Floor = new(default, 80) } });
        Assert.Equal(80, (await ReadAsync())!.HighestRevision);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public async Task The_highest_clear_epoch_counts_and_is_installed_but_applications_keep_their_keys(int cleared)
    {
        var (ahead, behind) = (_bench.Links[cleared].Store, _bench.Links[1 - cleared].Store);
        foreach (var store in new[] { A, B }) store.Accept("before", ballot: 1, "cleared", revision: 40);
        behind.Accept("after", ballot: 9, "cleared");
        behind.Accept("_/apps/shop/k", ballot: 1, "kept");
        ahead.Clear();
        ahead.Accept("after", ballot: 2, "new");
        var application = await ReadAsync(Applications.Prefix, installs: false);
        var page = await ReadAsync();
        Assert.Equal(["after=new", "_/apps/shop/k=kept"], [.. Shown(page), .. Shown(application)]);
        Assert.Equal((40, 2), (page!.HighestRevision, behind.State.Epoch));
    }

    /// <summary>Only B has the record. The attempt is the one at revision 4 of the slot.</summary>
    [Theory]
    [InlineData(5, "created=new, stale=old, unlocked=old, written=new")]
    [InlineData(4, "deleted=old, stale=old, unlocked=old, written=old")]
    [InlineData(6, "deleted=old, stale=old, unlocked=old, written=old")]
    public async Task A_lock_is_resolved_by_the_merged_slot_of_the_same_snapshots(long slotRevision, string expected)
    {
        var attempt = new SlotExecution(Bench.A, 0, 4);
        foreach (var store in new[] { A, B })
        {
            foreach (var name in new[] { "created", "deleted", "stale", "unlocked", "written" })
            {
                store.Accept(name, ballot: 1, name == "created" ? null : "old", revision: name == "stale" ? 9 : 7);
                if (name != "unlocked") store.Lock(name, attempt);
            }
        }
        A.Accept(attempt.SlotKey.Text, ballot: 1, "", revision: 4);
        B.Record(attempt, slotRevision, "created", "deleted", "stale", "unlocked", "written");
        var page = await ReadAsync();
        Assert.Equal(expected, string.Join(", ", Shown(page)));
        Assert.Equal(10, page!.HighestRevision);
        Assert.Equal(1, page.Disputed); // the keys agree, but the slot does not
        Assert.Empty(_bench.Links[2].Requests);
        Assert.All(_bench.Links[1].Requests, request => Assert.Equal(7, SnapshotOf(request)));
    }

    [Fact]
    public async Task No_replica_outside_the_cut_is_asked_where_the_snapshots_disagree_or_one_is_lost()
    {
        A.Accept("k", ballot: 1, "old");
        B.Accept("k", ballot: 2, "in the cut");
        _bench.Links[2].Store.Accept("k", ballot: 3, "later");
        Assert.Equal(["k=in the cut"], Shown(await ReadAsync()));
        _bench.Links[1].Instead = _ => new PeerReply.Snapshot("lost");
        Assert.Null(await ReadAsync());
        Assert.Empty(_bench.Links[2].Requests);
        Assert.All(
            _bench.Links.SelectMany(link => link.Requests),
            request => Assert.Equal(7, SnapshotOf(request)));
    }

    [Theory]
    [InlineData(1, 1)]
    [InlineData(7, 1)]
    [InlineData(1000, 300_000)]
    public async Task Pages_have_every_key_once_although_each_snapshot_lacks_some(int limit, int bytes)
    {
        var (random, expected) = (new Random(limit), new List<string>());
        for (var i = 0; i < 60; i++)
        {
            var (a, b) = (random.Next(3), random.Next(3));
            var texts = new[] { null, new string('x', bytes), i % 2 == 0 ? null : new string('y', bytes) };
            if (a > 0) A.Accept($"k{i:d2}", a, texts[a]);
            if (b > 0) B.Accept($"k{i:d2}", b, texts[b]);
            if (texts[Math.Max(a, b)] is { } text) expected.Add($"k{i:d2}={text}");
        }
        A.Accept("_/tokens", 1, "hidden");
        B.Accept("_/membership/x", 1, "hidden");
        var found = new List<string>();
        for (KeySelection? rest = KeySelection.Of(new("", null, 1)); rest is { } keys;)
        {
            var page = (await NewMerge().ReadAsync(keys, limit, installs: false))!;
            Assert.InRange(page.Records.Decode().Count, 0, Math.Min(limit, Limits.PageBytes / bytes));
            found.AddRange(Shown(page));
            rest = page.Rest;
        }
        Assert.Equal(expected, found);
    }

    private static IEnumerable<string> Shown(MergedPage? page) =>
        page!.Records.Decode().Select(entry => Rows.Shown(entry.Key, entry.Value));

    private static long SnapshotOf(PeerRequest request) =>
        request is PeerRequest.Block block ? block.Snapshot : Assert.IsType<PeerRequest.Page>(request).Snapshot;

    private SnapshotMerge NewMerge() => new(_bench.Replicas, _bench.Clock, 7, NodeSet.Of([Samples.A, Samples.B]));

    private Task<MergedPage?> ReadAsync(string prefix = "", bool installs = true) =>
        NewMerge().ReadAsync(KeySelection.Of(new(prefix, null, 1)), Limits.PageKeys, installs).Soon();
}
