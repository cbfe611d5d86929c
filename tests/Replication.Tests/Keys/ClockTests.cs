using OrleansKv.Replication.Proposing;
using OrleansKv.Replication.Support;

namespace OrleansKv.Replication.Keys;

/// <summary>Node A proposes and reads; B and C have other clocks.</summary>
/// <remarks>docs/internals/protocol/expiry.md, rules R46 to R48.</remarks>
public sealed class ClockTests : IDisposable
{
    private const long Hour = 3_600_000;
    private const int Minute = 60_000;

    private static readonly Key K = Key.From("k");

    private readonly Bench _bench = new();
    private readonly KeyProposer _proposer;
    private readonly KeyOperations _operations;

    public ClockTests()
    {
        _proposer = _bench.NewProposer(K);
        _operations = _bench.Services.NewKeyOperations(_proposer);
    }

    public void Dispose() => _proposer.Dispose();

    [Fact]
    public async Task A_node_that_is_ahead_ends_nothing_early()
    {
        _bench.SetClocks(0, 0);
        await ChangeAsync(Lasting("5", Minute));
        _bench.SetClocks(-2 * Hour, -2 * Hour); // which is the same as A being ahead
        Assert.IsType<ReadResult.Found>(await ReadAsync());
        Assert.Equal(new Outcome.ConditionFailed(1), await ChangeAsync(_bench.Set("b", Condition.Absent)));
        Assert.Equal(new Outcome.Committed(2, false, 6), await ChangeAsync(Increment()));
    }

    [Fact]
    public async Task A_node_that_is_behind_ends_what_a_majority_is_past()
    {
        _bench.SetClocks(2 * Hour, 2 * Hour);
        await ChangeAsync(Lasting("5", Minute));
        _bench.Pass(Minute - 1);
        Assert.IsType<ReadResult.Found>(await ReadAsync());
        _bench.Pass(1);
        Assert.Equal(new Outcome.Committed(3, true, 1), await ChangeAsync(Increment()));
    }

    [Theory]
    [InlineData(0L, 0L, 0L)]
    [InlineData(2 * Hour, 2 * Hour, 2 * Hour)]
    [InlineData(-2 * Hour, -2 * Hour, -2 * Hour)]
    [InlineData(-2 * Hour, 2 * Hour, 0L)]
    [InlineData(-2 * Hour, 0L, 0L)]
    [InlineData(-2 * Hour, null, 0L)] // of two clocks the faster one: a time to live is not shortened
    public async Task A_time_to_live_counts_from_the_median_of_the_clocks(long? b, long? c, long from)
    {
        _bench.SetClocks(b, c);
        _bench.Services.Agreement.Observe();
        _bench.Pass(Minute); // an unknown clock is awaited only for a moment
        await ChangeAsync(Lasting("a", Minute));
        var found = Assert.IsType<ReadResult.Found>(await ReadAsync());
        Assert.Equal(_bench.StoreTime.OwnUnixNow + from + Minute,
            found.ExpiresAt!.Value.ToUnixTimeMilliseconds());
    }

    [Fact]
    public async Task A_change_with_a_time_to_live_waits_until_the_clocks_of_a_majority_are_known()
    {
        _bench.SetClocks(null, null);
        var change = _operations.ChangeAsync(K, Lasting("a", Minute), _bench.Clock.Deadline);
        _bench.Pass(50);
        Assert.False(change.IsCompleted);
        _bench.SetClocks(0, null);
        _bench.Pass(50);
        Assert.IsType<Outcome.Committed>(await change.Soon());
    }

    [Fact]
    public void A_reading_of_two_clocks_is_not_used_once_the_third_has_contradicted_it()
    {
        _bench.SetClocks(-Hour, null);
        var reading = _bench.StoreTime.Median;
        _bench.SetClocks(-Hour, -Hour);
        Assert.True(_bench.Services.Agreement.IsPremature(reading));
    }

    [Fact]
    public async Task Without_a_majority_of_clocks_changes_are_refused_and_reads_are_served()
    {
        _bench.SetClocks(null, null);
        foreach (var change in new[] { Lasting("a", Minute), _bench.Set("a") }) // its id is stored with a time
        {
            var changing = _operations.ChangeAsync(K, change, _bench.Clock.Deadline);
            _bench.Pass(_bench.Clock.Timing.Operation);
            var refusal = Assert.IsType<Outcome.NotApplied>(await _bench.PassUntilAsync(changing));
            Assert.Contains("clocks", refusal.Reason);
        }
        Assert.IsType<ReadResult.Absent>(await _operations.ReadByProposingAsync(K, _bench.Clock.Deadline));
    }

    private Change Lasting(string text, long ttl) =>
        _bench.Set(text) with { TimeToLive = TimeSpan.FromMilliseconds(ttl) };

    private Change Increment() => Change.Increment(_bench.Ids.Next(), 1);

    private Task<Outcome> ChangeAsync(Change change) =>
        _operations.ChangeAsync(K, change, _bench.Clock.Deadline).Soon();

    private Task<ReadResult> ReadAsync() => _operations.ReadByProposingAsync(K, _bench.Clock.Deadline).Soon();
}
