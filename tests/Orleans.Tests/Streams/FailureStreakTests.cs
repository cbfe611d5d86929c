using OrleansKv.Streaming;

namespace OrleansKv.Providers.Tests.Streams;

/// <remarks>docs/streams.md, Failing subscribers.</remarks>
public sealed class FailureStreakTests
{
    private const long Minute = 60_000;
    private const long Hour = 60 * Minute;

    private readonly FailureStreak _streak = new(TimeSpan.FromHours(1), TimeSpan.FromMinutes(1));

    [Theory]
    [InlineData(5)]
    [InlineData(30_000)]
    public void Each_event_of_a_subscriber_that_always_fails_is_given_up_after_about_an_hour(long attemptTakes)
    {
        var now = 0L;
        for (var sent = 0L; sent < 5 * Hour; sent += 1000)
        {
            if (!_streak.Skips(sent))
            {
                var since = _streak.FailingSince(sent, firstAttempt: now);
                var lastAttempt = Math.Max(now, since + Hour);
                now = lastAttempt + attemptTakes;
                _streak.Add(since, lastAttempt, now, "");
            }
            Assert.InRange(now - sent, Hour, Hour + (10 * Minute));
        }
    }

    [Fact]
    public void The_event_after_a_bad_one_gets_a_minute_and_after_a_success_the_full_hour()
    {
        _streak.Add(failingSince: 0, Hour, Hour, "");
        Assert.Equal(Minute, _streak.FailingSince(sentAt: 0, firstAttempt: Hour));
        _streak.End();
        Assert.Equal(Hour, _streak.FailingSince(sentAt: 0, firstAttempt: Hour));
    }

    [Fact]
    public void A_subscriber_that_fails_quickly_is_offered_every_event()
    {
        for (var i = 0; i < 2 * FailureStreak.SlowFailures; i++) _streak.Add(failingSince: 0, Hour, Hour + 5, "");
        Assert.False(_streak.Skips(sentAt: 0));
    }
}
