using OrleansKv.Replication.Listing;
using OrleansKv.Replication.Peers;
using OrleansKv.Replication.Support;
using OrleansKv.Storage;
using OrleansKv.TestKit.Stores;

namespace OrleansKv.Replication.Snapshots;

/// <summary>A lists keys with the help of B. A key that is read by itself has the value "read".</summary>
/// <remarks>docs/internals/protocol/listing.md, R88.</remarks>
public sealed class QuorumPageTests
{
    private readonly Bench _bench = new();
    private readonly KeyLister _lister;

    public QuorumPageTests()
    {
        _lister = _bench.NewLister(
            _ => Task.FromResult<ReadResult>(new ReadResult.Found(Bench.Text("read"), 1, null)));
    }

    private MemoryStore A => _bench.Links[0].Store;

    private MemoryStore B => _bench.Links[1].Store;

    [Fact]
    public async Task One_request_to_one_peer_proves_a_page()
    {
        for (var i = 0; i < Limits.PageKeys; i++) Everywhere($"k{i}", "proven");
        var page = await ListAsync();
        Assert.Equal(Limits.PageKeys, page.Count(shown => shown.EndsWith("=proven", StringComparison.Ordinal)));
        var ask = Assert.Single(_bench.Links.Skip(1).SelectMany(link => link.Requests));
        Assert.False(Assert.IsType<PeerRequest.Page>(ask).WithEntries);
    }

    [Fact]
    public async Task Only_equal_ballots_prove_a_key_and_an_overdue_value_is_read_all_the_same()
    {
        _bench.Links[2].IsReachable = false;
        _bench.SetClocks(0, 0);
        Everywhere("agreed", "proven");
        Everywhere("deleted", null);
        Everywhere("overdue", "expired", expiresAt: 1);
        A.Accept("ahead", ballot: 2, "not chosen", revision: 1);
        B.Accept("ahead", ballot: 1, "the same revision", revision: 1);
        A.Accept("deleting", ballot: 2, null);
        B.Accept("deleting", ballot: 1, "old");
        A.Accept("only-here", ballot: 1, "not chosen");
        B.Accept("only-there", ballot: 1, "missed");
        Assert.Equal(
            ["agreed=proven", "ahead=read", "deleting=read", "only-here=read", "only-there=read", "overdue=read"],
            await ListAsync());
    }

    [Fact]
    public async Task A_locked_row_is_read_by_itself_even_if_it_is_a_tombstone()
    {
        Everywhere("created", null);
        Everywhere("written", "before the commit");
        foreach (var link in _bench.Links)
            foreach (var name in new[] { "created", "written" })
                link.Store.Lock(name, new(Bench.A, 0, 1));
        Assert.Equal(["created=read", "written=read"], await ListAsync());
    }

    /// <summary>Each epoch is a register of its own, so one ballot may name two entries.</summary>
    [Fact]
    public async Task Pages_of_two_clear_epochs_prove_nothing()
    {
        _bench.Links[2].IsReachable = false;
        A.Accept("k", ballot: 1, "cleared");
        B.Clear();
        B.Accept("k", ballot: 1, "the same ballot");
        Assert.Equal(["k=read"], await ListAsync());
        Assert.Equal(2, A.State.Epoch);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public async Task Another_peer_is_asked_if_the_first_is_silent(int silent)
    {
        Everywhere("k", "proven");
        _bench.Links[silent].Holds = true;
        var listing = ListAsync();
        _bench.Pass(_bench.Clock.Timing.Round / 4);
        Assert.Equal(["k=proven"], await listing);
    }

    [Fact]
    public async Task Any_range_has_exactly_its_keys_between_hidden_ones()
    {
        var (random, keys) = (new Random(1), new SortedSet<string>(KeyOrder.Instance));
        string[] letters = ["\0", "_", "a", "\uD7FF", "\uE000", "\U0010FFFF"];
        foreach (var hidden in new[] { "_/tokens", "_/membership/a", "_/apps/a/k", "_/apps/b/k" })
            Everywhere(hidden, "");
        for (var i = 0; i < 120; i++) keys.Add(Text());
        foreach (var key in keys)
            foreach (var link in _bench.Links.Where(_ => random.Next(8) > 0).Append(_bench.Links[0]))
                link.Store.Accept(key, 1, "x");
        for (var i = 0; i < 200; i++)
        {
            var query = new ListQuery(random.Next(2) == 0 ? "" : Text(), null, random.Next(1, 30))
            {
                From = random.Next(2) == 0 ? null : Text(),
                To = random.Next(2) == 0 ? null : Text(),
                Descending = random.Next(2) == 0,
            };
            var expected = (query.Descending ? keys.Reverse() : keys).Where(query.Includes).ToList();
            Assert.Equal(expected.Count, (await _lister.RunAsync(query with { Mode = ListMode.Count }, default)).Count);
            var names = new List<string>();
            do
            {
                var page = await _lister.RunAsync(query, default);
                names.AddRange(page.Keys.Select(listed => listed.Key.Text));
                query = query with { After = page.Cursor };
            }
            while (query.After is not null);
            Assert.Equal(expected, names, StringComparer.Ordinal);
        }

        string Text() => string.Concat(random.GetItems(letters, random.Next(1, 4)));
    }

    [Fact]
    public async Task A_count_of_all_keys_hashes_one_page_before_it_asks_for_the_totals()
    {
        const int Keys = Limits.PageKeys + 5;
        foreach (var link in _bench.Links) link.Store.PutAll(Samples.Keys(Keys), 1, "x");
        Assert.Equal(Keys, (await _lister.RunAsync(new("", null, 1) { Mode = ListMode.Count }, default)).Count);
        Assert.Collection(
            _bench.Links[0].Requests,
            first => Assert.Equal(Limits.PageKeys, Assert.IsType<PeerRequest.Count>(first).Values),
            second => Assert.IsType<PeerRequest.Census>(second));
    }

    /// <summary>A key that is read by itself counts.</summary>
    [Theory, Tier(2)]
    [InlineData(false, 3)]
    [InlineData(true, 8)]
    public async Task A_count_names_keys_only_where_the_replicas_differ(bool differs, int mostScans)
    {
        _bench.Links[2].IsReachable = false;
        foreach (var store in new[] { A, B }) store.PutAll(Samples.Keys(PeerRequest.Count.MaxValues + 5), 1, "x");
        Everywhere("deleted", null);
        Everywhere("locked", null);
        foreach (var store in new[] { A, B }) store.Lock("locked", new(Bench.A, 0, 1));
        if (differs)
        {
            A.Accept("a", ballot: 1, "as many keys, but others");
            B.Accept("b", ballot: 1, "as many keys, but others");
        }
        foreach (var link in _bench.Links) // as for a range that has only a part of the keys
            link.Instead = request => request is PeerRequest.Census ? new PeerReply.Census(1, null) : null;
        var page = await _lister.RunAsync(new("", null, 1) { Mode = ListMode.Count }, default);
        Assert.Equal((PeerRequest.Count.MaxValues + 6L + (differs ? 2 : 0), null), (page.Count, page.Cursor));
        var scans = _bench.Links[1].Requests.Count(asked => asked is not (PeerRequest.Ballots or PeerRequest.Census));
        Assert.InRange(scans, 2, mostScans);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    [InlineData(2)]
    public async Task The_two_other_replicas_prove_a_page_and_a_count_if_one_lags(int lagging)
    {
        const int Keys = 2 * QuorumPage.FewKeys;
        for (var i = 0; i < Keys; i++)
        {
            Everywhere($"changed{i:d2}", "old");
            Everywhere($"deleted{i:d2}", "old");
            foreach (var link in _bench.Links.Where(link => link != _bench.Links[lagging]))
            {
                link.Store.Accept($"changed{i:d2}", ballot: 2, "proven");
                link.Store.Accept($"created{i:d2}", ballot: 2, "proven");
                link.Store.Accept($"deleted{i:d2}", ballot: 2, null);
            }
        }
        Assert.Equal(Enumerable.Repeat("proven", 2 * Keys), (await ListAsync()).Select(shown => shown.Split('=')[1]));
        _bench.Forget();
        var count = await _lister.RunAsync(new("c", null, 1) { Mode = ListMode.Count }, default);
        Assert.Equal(2 * Keys, count.Count);
        Assert.All(_bench.Links.SelectMany(link => link.Requests), ask => Assert.IsType<PeerRequest.Count>(ask));
    }

    [Fact]
    public async Task Three_different_ballots_prove_nothing()
    {
        for (var i = 0; i <= QuorumPage.FewKeys; i++)
            foreach (var link in _bench.Links)
                link.Store.Accept($"k{i}", ballot: link.Node.Number, "not chosen");
        Assert.Equal(QuorumPage.FewKeys + 1, (await ListAsync()).Count(shown => shown.Split('=')[1] == "read"));
    }

    /// <summary>This node learns of a new configuration only when it meets its peers again.</summary>
    [Theory]
    [InlineData(ListMode.Keys, true)]
    [InlineData(ListMode.Keys, false)]
    [InlineData(ListMode.Count, true)]
    [InlineData(ListMode.Count, false)]
    public async Task A_page_waits_for_peers_that_have_switched_to_other_voters(ListMode mode, bool isConnected)
    {
        Everywhere("k", "x");
        var refused = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        foreach (var peer in _bench.Links.Skip(1))
        {
            peer.IsReachable = isConnected;
            peer.Instead = request =>
            {
                if (request is PeerRequest.Rows && peer == _bench.Links[^1]) refused.TrySetResult();
                return new PeerReply.Unreachable("another configuration");
            };
        }
        var listing = _lister.RunAsync(new("", null, 10) { Mode = mode }, default).AsTask();
        await refused.Task.Soon();
        foreach (var peer in _bench.Links.Skip(1)) (peer.IsReachable, peer.Instead) = (true, null);
        var page = await _bench.PassUntilAsync(listing);
        Assert.Equal((1, null), (page.Count, page.Error));
    }

    [Fact]
    public async Task A_page_of_large_values_ends_early()
    {
        for (var i = 0; i < 20; i++) Everywhere($"k{i:d2}", new string('x', Limits.ValueBytes));
        var page = await _lister.RunAsync(new("", null, Limits.PageKeys), default);
        Assert.Equal((4, "k03"), (page.Keys.Count, page.Cursor));
    }

    private void Everywhere(string key, string? text, long expiresAt = 0)
    {
        foreach (var link in _bench.Links) link.Store.Accept(key, ballot: 1, text, expiresAt: expiresAt);
    }

    private async Task<string[]> ListAsync()
    {
        var page = await _lister.RunAsync(new("", null, Limits.PageKeys), default).AsTask().Soon();
        return [.. page.Keys.Select(listed => Rows.Shown(listed.Key, listed.Entry.Value))];
    }
}
