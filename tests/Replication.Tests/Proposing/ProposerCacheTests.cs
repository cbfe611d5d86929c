using OrleansKv.Consensus;
using OrleansKv.Replication.Clocks;
using OrleansKv.Replication.Replicas;
using OrleansKv.Replication.Support;

namespace OrleansKv.Replication.Proposing;

public sealed class ProposerCacheTests : IDisposable
{
    /// <summary>The capacity of the cache. Ten of its places are for newcomers.</summary>
    private const int Capacity = 160;

    private readonly Bench _bench = new(parked: new(capacity: 2));
    private readonly Replica _own;
    private readonly ProposerCache _cache;
    private readonly LocalProposers _proposers;

    public ProposerCacheTests()
    {
        _own = new(_bench.Links[0].Store, e => Assert.Fail(e.Message));
        _cache = _bench.NewCache(_own, Capacity * ProposerCache.EntryBytes);
        _proposers = new(_bench.Clock, _cache);
    }

    public void Dispose() => _own.Dispose();

    [Fact]
    public async Task The_next_change_of_a_key_finds_a_held_term()
    {
        await SetAsync("k", "a");
        _bench.Forget();
        await SetAsync("k", "b");
        Assert.Empty(_bench.Links[1].Of<Request.Prepare>());
    }

    [Fact]
    public async Task Keys_that_are_written_once_evict_no_key_that_was_written_twice()
    {
        await SetAsync("busy", "a");
        await SetAsync("busy", "b");
        for (var i = 0; i < 1000; i++) await SetAsync($"k{i}", "x");
        Assert.Equal(Enumerable.Range(990, 10), Kept(1000));
        Assert.True(_cache.Contains(Key.From("busy")));
    }

    [Fact]
    public async Task Keys_that_are_written_in_turn_are_kept_from_the_second_round_on()
    {
        for (var turn = 0; turn < 2; turn++)
            for (var i = 0; i < 100; i++)
                await SetAsync($"k{i}", "x");
        Assert.InRange(Kept(100).Length, 70, 100); // some share a slot among the evicted ones
    }

    [Fact]
    public async Task When_it_is_full_a_key_that_is_still_used_outlasts_the_others()
    {
        for (var i = 0; i < 1000; i++)
            foreach (var key in new[] { $"k{i}", $"k{i}", "busy" })
                await SetAsync(key, "x");
        Assert.InRange(Kept(1000).Length, Capacity - 10, Capacity - 1);
        Assert.Single(_bench.Links[1].Of<Request.Prepare>(), prepare => prepare.Key.Text == "busy");
    }

    [Fact]
    public async Task Values_count_toward_the_bound()
    {
        var big = new string('x', 20 * ProposerCache.EntryBytes);
        for (var i = 0; i < 80; i++) await SetAsync($"k{i / 2}", big);
        Assert.InRange(Kept(40).Length, 1, Capacity / 21);
    }

    [Fact]
    public async Task An_evicted_key_frees_its_large_value_before_its_grain_ends()
    {
        var grain = new Activation();
        var activeKey = _cache.Attach(Key.From("k"), grain);
        await SetAsync("k", new('x', 2 * ProposerCache.EntryBytes));
        Assert.True(activeKey.HeldBytes > ProposerCache.EntryBytes);
        for (var i = 0; i < 100; i++) _cache.Attach(Key.From($"k{i}"), new Activation());
        Assert.Equal((true, 0), (grain.IsEvicted, activeKey.HeldBytes));
        Assert.Equal(new Outcome.Committed(2, false), (await SetAsync("k", "b")).Result);
    }

    [Fact]
    public async Task A_bulk_change_leaves_no_entry()
    {
        var bulk = _bench.Set("a") with { Options = ChangeOptions.Bulk };
        await _proposers.ProposeAsync(Key.From("k0"), bulk, Deadline).Soon();
        Assert.Empty(Kept(1));
    }

    [Fact]
    public void The_entry_of_an_evicted_grain_stays_until_the_grain_has_ended()
    {
        var (key, grain) = (Key.From("first"), new Activation());
        var home = _cache.Attach(key, grain);
        for (var i = 0; i < 10; i++) _cache.Attach(Key.From($"k{i}"), new Activation());
        Assert.Equal((true, true, null), (grain.IsEvicted, _cache.Contains(key), _cache.FindActive(key)));
        _cache.Detach(home, grain);
        Assert.Equal((false, 10), (_cache.Contains(key), _cache.Grains));
    }

    [Theory]
    [InlineData(false), InlineData(true)]
    public async Task Only_a_repeated_read_asks_for_a_grain_and_that_grain_outlasts_newcomers(bool wasWritten)
    {
        if (wasWritten) await SetAsync("read", "x");
        Assert.DoesNotContain(true, Enumerable.Range(0, 10_000).Select(i => _cache.IsUsedAgain(Key.From($"k{i}"))));
        var (key, grain) = (Key.From("read"), new Activation());
        Assert.Equal((false, true), (_cache.IsUsedAgain(key), _cache.IsUsedAgain(key)));
        _cache.Attach(key, grain);
        for (var i = 0; i < 100; i++) _cache.Attach(Key.From($"new{i}"), new Activation());
        Assert.False(grain.IsEvicted);
    }

    [Fact]
    public async Task Beyond_the_budget_only_the_second_change_calls_the_grain_and_finds_the_term_of_the_first()
    {
        var grains = new FakeGrains("A") { Works = true };
        _proposers.Attach(grains);
        for (var i = 0; i < ActivationBudget.PerSecond; i++) Assert.True(_proposers.Activations.TryTake());
        for (var i = 0; i < 100; i++) await SetAsync($"k{i}", "first");
        Assert.Equal(0, grains.Proposals);

        _bench.Forget();
        Assert.Equal(new Outcome.Committed(2, false), (await SetAsync("k99", "second")).Result);
        Assert.Equal(1, grains.Proposals);
        Assert.Empty(_bench.Links[1].Of<Request.Prepare>());
    }

    [Theory]
    [InlineData(ActivationBudget.FloodPerSecond - 30, ActivationBudget.PerSecond)]
    [InlineData(3 * ActivationBudget.FloodPerSecond, 0)]
    public void A_lasting_flood_of_idle_keys_activates_no_grains_until_it_ends(int perSecond, int activations)
    {
        ActivationsInOneSecond();
        Assert.Equal(activations, ActivationsInOneSecond());
        _bench.Pass(500);
        Assert.True(_proposers.Activations.TryTake());

        int ActivationsInOneSecond() => Enumerable.Range(0, 100).Sum(_ =>
        {
            _bench.Pass(10);
            return Enumerable.Range(0, perSecond / 100).Count(_ => _proposers.Activations.TryTake());
        });
    }

    [Fact]
    public async Task First_changes_call_their_grains_within_a_budget_that_refills_up_to_one_second()
    {
        var grains = new FakeGrains("A") { Works = true };
        _proposers.Attach(grains);
        var bulk = _bench.Set("a") with { Options = ChangeOptions.Bulk };
        await _proposers.ProposeAsync(Key.From("bulk"), bulk, Deadline).Soon();
        Assert.Equal(0, grains.Proposals);
        foreach (var (pause, total) in new[] { (0, 100), (200, 120), (5000, 220) })
        {
            _bench.Pass(pause);
            for (var i = 0; i < 150; i++) await SetAsync($"k{pause}-{i}", "first");
            Assert.Equal(total, grains.Proposals);
        }
    }

    [Theory]
    [InlineData(false, 0, 0)]
    [InlineData(true, 2, 4)]
    public async Task A_lock_goes_through_a_grain_only_if_that_is_active(bool isActive, int afterFirst, int afterSecond)
    {
        var (key, grains) = (Key.From("k"), new FakeGrains("A"));
        _proposers.Attach(grains);
        if (isActive) _cache.Attach(key, new Activation());
        Assert.Equal((afterFirst, afterSecond), (await TransactAsync(1), await TransactAsync(2)));
        Assert.Single(_bench.Links[1].Of<Request.Prepare>());

        async Task<int> TransactAsync(long revision)
        {
            var execution = new SlotExecution(_bench.Self, 0, revision);
            foreach (var step in new LockStep[]
                { new LockStep.Take(new(execution, 1)), new LockStep.Release(execution, null) })
                Assert.IsType<Outcome.Committed>(
                    (await _proposers.ProposeAsync(key, step, Deadline).Soon()).Result);
            return grains.Proposals;
        }
    }

    [Fact]
    public async Task A_proposer_in_use_is_shared_although_its_entry_is_evicted()
    {
        foreach (var link in _bench.Links) link.Holds = true;
        var first = SetAsync("k", "a");
        for (var i = 0; i < 100; i++) _cache.Attach(Key.From($"k{i}"), new Activation());
        var second = SetAsync("k", "b");
        Assert.Single(_bench.Links[1].Of<Request.Prepare>());
        foreach (var link in _bench.Links) link.Release();
        Assert.Equal(new Outcome.Committed(1, true), (await first).Result);
        Assert.Equal(new Outcome.Committed(2, false), (await second).Result);
    }

    private Deadline Deadline => _bench.Clock.Deadline;

    private int[] Kept(int keys) => [.. Enumerable.Range(0, keys).Where(i => _cache.Contains(Key.From($"k{i}")))];

    private Task<Proposed> SetAsync(string key, string text) =>
        _proposers.ProposeAsync(Key.From(key), _bench.Set(text), Deadline).Soon();
}
