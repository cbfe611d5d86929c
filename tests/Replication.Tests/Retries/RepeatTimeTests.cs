using OrleansKv.Replication.Support;

namespace OrleansKv.Replication.Retries;

/// <remarks>docs/internals/protocol/retries.md, rule R60.</remarks>
public sealed class RepeatTimeTests
{
    /// <param name="quiet">Milliseconds between the last id that the key has lost and the first attempt.</param>
    [Theory]
    [InlineData(3000, true, true)]
    [InlineData(3000, false, false)]
    [InlineData(500, true, false)]
    [InlineData(7000, false, true)]
    public async Task A_busy_key_takes_more_repeats_that_say_when_their_first_attempt_was_received(
        int quiet, bool isSaid, bool isApplied)
    {
        var (bench, key) = (new Bench(), Key.From("busy"));
        using var proposer = bench.NewProposer(key);
        var store = bench.Services.NewKeyOperations(proposer);
        for (var i = 0; i <= Limits.AppliedChanges; i++)
            await store.ChangeAsync(key, bench.Set("v"), bench.Clock.Deadline);
        bench.Pass(quiet);
        var repeat = bench.Set("v") with
        {
            RepeatAge = TimeSpan.FromMilliseconds(1),
            FirstReceived = new(isSaid ? bench.StoreTime.Median.Earliest : 0),
        };
        var dated = bench.Services.RetryDates.WithSentAfter(repeat, Arrival.Now(bench.Time));
        var result = await store.ChangeAsync(key, dated, bench.Clock.Deadline);
        Assert.Equal(isApplied, result is Outcome.Committed);
    }
}
