using static OrleansKv.TestKit.Histories.OperationKind;

namespace OrleansKv.Simulation;

/// <summary>What the model allows of times to live, on histories made by hand.</summary>
public sealed class ExpiryModelTests
{
    private static readonly TimeToLive Ttl = new(100, new(Early: 5, Late: 10));

    /// <summary>Its expiry is between 95 and 130, so it may vanish after 90, and no read finds it after 140.</summary>
    private static readonly Operation Lease =
        new(Put, 0, 20, Ending.Committed, Value: 7, Revision: 1, Created: true) { TimeToLive = Ttl };

    [Theory]
    [InlineData(89, false), InlineData(91, true)]
    public void A_value_vanishes_only_when_it_is_due(int time, bool holds) =>
        Assert.Equal(holds, Linearizability.Holds([Lease, Absent(time)]));

    [Theory]
    [InlineData(140, 130, true), InlineData(141, 130, false)]
    [InlineData(30, 95, true), InlineData(30, 94, false), InlineData(30, 131, false)]
    [InlineData(30, Expiry.Never, false)]
    public void A_read_shows_the_expiry_that_was_sent_and_obeys_it(int time, long shown, bool holds) =>
        Assert.Equal(holds, Linearizability.Holds([Lease, Found(time, shown)]));

    [Theory]
    [InlineData(Put, false), InlineData(Touch, false), InlineData(Increment, true), InlineData(Append, true)]
    public void Only_increments_and_appends_keep_an_expiry(OperationKind kind, bool mayVanish)
    {
        var next = new Operation(kind, 30, 40, Ending.Committed, Value: 8, Revision: 2, By: 1);
        Assert.True(Linearizability.Holds([Lease, next]));
        Assert.Equal(mayVanish, Linearizability.Holds([Lease, next, Absent(500)]));
    }

    [Theory]
    [InlineData(611, true), InlineData(612, false)]
    public void An_unknown_write_counts_from_its_first_sight_at_the_latest(long shown, bool holds)
    {
        var unknown = Lease with { Outcome = Ending.Unknown, Returned = long.MaxValue, Revision = 0 };
        Assert.Equal(holds, Linearizability.Holds([unknown, Found(500, shown)]));
    }

    [Fact]
    public void An_expiry_does_not_move_between_reads() =>
        Assert.False(Linearizability.Holds([Lease, Found(30, 100), Found(40, 101)]));

    [Fact]
    public void No_delete_finds_an_overdue_value() => Assert.False(
        Linearizability.Holds([Lease, new(Delete, 500, 501, Ending.Committed, Condition.Exists, Revision: 2)]));

    [Theory]
    [InlineData(Increment), InlineData(Append), InlineData(Touch)]
    public void No_change_builds_on_an_overdue_value(OperationKind kind)
    {
        var next = new Operation(kind, 140, 150, Ending.Committed, Condition.Exists, Value: 8, Revision: 2, By: 1);
        Assert.True(Linearizability.Holds([Lease, next]));
        Assert.False(Linearizability.Holds([Lease, next with { Invoked = 141 }]));
    }

    [Theory]
    [InlineData(140, true), InlineData(141, false)]
    public void An_overdue_value_fails_no_condition(int time, bool holds) => Assert.Equal(
        holds, Linearizability.Holds([Lease, new(Put, time, 150, Ending.ConditionFailed, Condition.Absent, 8, 1)]));

    [Theory]
    [InlineData(199, false), InlineData(200, true), InlineData(201, false)]
    public void A_time_of_expiry_is_shown_as_it_was_sent(long shown, bool holds) => Assert.Equal(
        holds, Linearizability.Holds([Lease with { TimeToLive = Ttl with { Until = 200 } }, Found(30, shown)]));

    [Fact]
    public void Wrong_clocks_end_only_a_value_that_has_an_expiry()
    {
        Assert.True(Linearizability.Holds([Lease with { TimeToLive = new(100, ClockBounds.None) }, Absent(30)]));
        Assert.False(Linearizability.Holds([Lease with { TimeToLive = null }, Absent(30)]));
    }

    [Theory]
    [InlineData(89, null, false), InlineData(91, null, true), InlineData(140, "7", true), InlineData(141, "7", false)]
    public void Transactions_have_the_same_bounds(int time, string? value, bool holds)
    {
        var write = new Transcribed(0) { Returned = 20, Writes = { ["x"] = "7" }, TimesToLive = { ["x"] = Ttl } };
        var read = new Transcribed(time) { Returned = time, Reads = { ["x"] = value }, ExpiresAt = { ["x"] = 130 } };
        Assert.Equal(holds, Serializability.Check([write, read]).Holds);
    }

    private static Operation Found(int time, long shown) =>
        new(Get, time, time + 1, Ending.Found, Value: 7, Revision: 1) { ExpiresAt = shown };

    private static Operation Absent(int time) => new(Get, time - 1, time, Ending.Absent);
}
