using Microsoft.Extensions.Time.Testing;
using OrleansKv.Replication.Clocks;

namespace OrleansKv.Replication;

public sealed class SharedTickTests
{
    private readonly FakeTimeProvider _time = new();

    [Theory]
    [InlineData(0, 500)]
    [InlineData(240, 500)]
    [InlineData(260, 1000)]
    [InlineData(1003, 500)]
    public void Loops_that_started_at_different_moments_wake_together(int start, int pause)
    {
        _time.Advance(TimeSpan.FromMilliseconds(start));
        var end = Now + (long)SharedTick.Align(pause, _time).TotalMilliseconds;
        Assert.Equal(0, end % 500);
        Assert.InRange(end, start + pause - 500, start + pause);
    }

    [Theory]
    [InlineData(3)]
    [InlineData(-3)]
    public void A_loop_keeps_its_rate_though_its_timer_is_not_exact(int late)
    {
        for (var turn = 0; turn < 20; turn++)
            _time.Advance(SharedTick.Align(500, _time) + TimeSpan.FromMilliseconds(late));
        Assert.InRange(Now, (20 * 500) - 10, (20 * 500) + 10);
    }

    [Fact]
    public void A_short_pause_is_not_aligned() =>
        Assert.Equal(TimeSpan.FromMilliseconds(499), SharedTick.Align(499, _time));

    [Theory]
    [InlineData(0, 0, 100)]
    [InlineData(30, 1000, 1100)]
    [InlineData(30, 1070, 1200)] // a timer may fire a millisecond early
    [InlineData(30, 1060, 1100)]
    public void Timers_that_must_not_fire_early_fire_at_the_next_short_tick(int start, int pause, int expected)
    {
        _time.Advance(TimeSpan.FromMilliseconds(start));
        var end = Now + (long)SharedTick.After(TimeSpan.FromMilliseconds(pause), _time).TotalMilliseconds;
        Assert.Equal(expected, end);
    }

    private long Now => (long)(_time.GetUtcNow() - _time.Start).TotalMilliseconds;
}
