namespace OrleansKv.Consensus.Tests;

/// <remarks>docs/internals/protocol/steps.md, rule R151. Times are seconds, and it is now 1,000.</remarks>
public sealed class FutureTimesTests
{
    /// <param name="before">The time of the dropped ids, and then that of each kept one.</param>
    [Theory]
    [InlineData("9000 9001 9002", "940 940 9002")] // the newest id is also the time of the revision
    [InlineData("9000 100 200", "940 100 200")]
    [InlineData("9000 9001 920", "980 980 920")] // an id may have been dropped while the last change waited
    [InlineData("9000 990 995", "1000 990 995")]
    [InlineData("1001 1002 1003", "1001 1002 1003")]
    public void Times_that_are_ahead_fall_but_not_below_any_change_of_the_key(string before, string after)
    {
        var times = Array.ConvertAll(before.Split(' '), seconds => long.Parse(seconds) * 1000);
        var ids = times.Skip(1).Select((time, i) => new AppliedChange(new(1, (ulong)i), 2 + i, false, 0, SentBy: time));
        var entry = new Entry(1, 3, null, 0, 1, [.. ids]) { SinceTime = times[0] };
        var lowered = FutureTimes.Lowered(entry, 1_000_000, hasWatchedAllClocks: true);
        var found = lowered.Applied.Select(id => id.SentBy).Prepend(lowered.SinceTime);
        Assert.Equal(after, string.Join(' ', found.Select(time => time / 1000)));
    }
}
