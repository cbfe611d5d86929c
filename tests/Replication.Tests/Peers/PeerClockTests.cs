using Microsoft.Extensions.Time.Testing;
using OrleansKv.Replication.Clocks;

namespace OrleansKv.Replication.Peers;

/// <remarks>docs/internals/protocol/expiry.md, rule R46.</remarks>
public sealed class PeerClockTests
{
    private const long Hour = 3_600_000;

    private static readonly DateTimeOffset Noon = new(2030, 1, 1, 12, 0, 0, TimeSpan.Zero);

    private readonly MachineTime _time = new(Noon);
    private readonly PeerClock _clock;

    public PeerClockTests() => _clock = new(_time, new());

    private long Now => _time.GetUtcNow().ToUnixTimeMilliseconds();

    [Fact]
    public void Nothing_is_known_of_a_clock_that_was_never_measured() =>
        Assert.Equal(ClockReading.Unknown, _clock.Read(isAnswering: true));

    [Fact]
    public void A_measurement_is_as_accurate_as_the_ping_was_fast()
    {
        Ping(Now + 5000 + 10, took: 30); // the answer left 10 ms after the question
        Assert.Equal(new ClockReading(Now + 4980, Now + 5010), _clock.Read(true));
    }

    [Fact]
    public void A_slow_ping_does_not_make_a_measurement_worse()
    {
        Ping(Now + 1, took: 2);
        var before = _clock.Read(true);
        Ping(Now + 4500, took: 9000);
        Assert.Equal(before.Latest - before.Earliest, Width);
    }

    [Fact]
    public void After_a_jump_of_the_peer_the_last_measurement_counts()
    {
        Ping(Now, took: 2);
        Ping(Now - Hour, took: 4);
        Assert.InRange(_clock.Read(true).Latest, Now - Hour, Now - Hour + 4);
    }

    [Fact]
    public void A_jump_of_the_own_clock_makes_no_other_clock_jump()
    {
        Ping(Now, took: 0);
        var right = Now;
        _time.Jump(2 * Hour);
        Assert.Equal(new ClockReading(right, right), _clock.Read(isAnswering: false));
        Assert.Equal(ClockReading.Unknown, _clock.Read(isAnswering: true)); // until the next ping
        Ping(right, took: 0);
        Assert.Equal(new ClockReading(right, right), _clock.Read(isAnswering: true));
    }

    [Fact]
    public void A_ping_during_which_the_machine_slept_measures_nothing()
    {
        var ping = _clock.Start();
        var answered = Now;
        _time.Jump(Hour); // the monotonic clock stood still
        _clock.Measure(ping, answered);
        Assert.Equal(ClockReading.Unknown, _clock.Read(true));
    }

    [Theory]
    [InlineData("5-5 7-7 9-9", "7-7")]
    [InlineData("5-6 0-0 7-8", "5-6")]
    [InlineData("5-5 99-99 6-7", "6-7")]
    [InlineData("5-5 9-9 ?", "5-9")] // nothing shows which of the two is wrong
    [InlineData("5-5 ? ?", "?")]
    [InlineData("5-5", "5-5")]
    [InlineData("1-1 2-2 3-3 98-98 99-99", "3-3")]
    [InlineData("1-1 2-2 3-3 4-4", "2-3")]
    public void The_median_is_past_what_a_majority_is_past(string clocks, string median)
    {
        ClockReading[] all = [.. clocks.Split(' ').Select(Parse)];
        Assert.Equal(Parse(median), ClockReading.Median(all));
    }

    private static ClockReading Parse(string text) => text.Split('-') is [var from, var to]
        ? new(long.Parse(from), long.Parse(to))
        : ClockReading.Unknown;

    private long Width => _clock.Read(true) is var read ? read.Latest - read.Earliest : 0;

    /// <param name="shown">What the clock of the peer shows when it answers.</param>
    private void Ping(long shown, int took)
    {
        var ping = _clock.Start();
        _time.Advance(TimeSpan.FromMilliseconds(took));
        _clock.Measure(ping, shown);
    }

    /// <summary>A machine whose time of day may be set.</summary>
    private sealed class MachineTime(DateTimeOffset start) : FakeTimeProvider(start)
    {
        private long _lead;

        public override long GetTimestamp() => base.GetUtcNow().Ticks;

        public override DateTimeOffset GetUtcNow() => base.GetUtcNow().AddMilliseconds(_lead);

        public void Jump(long milliseconds) => _lead += milliseconds;
    }
}
