namespace OrleansKv.Simulation;

/// <summary>How often the model lets a change take effect when several of its attempts get the same answer.</summary>
public sealed class RepeatedChangeModelTests
{
    /// <summary>All attempts of a put are acknowledged with revision 3, but a get has found it at revision 1.</summary>
    [Theory]
    [InlineData("nothing", true)]
    [InlineData("an age", false), InlineData("no overlap", false), InlineData("no clear", false)]
    public void Overlapping_attempts_without_an_age_may_take_effect_again_after_a_clear(string except, bool holds)
    {
        var world = new SeedRun(Plan.FromSeed(1)).World;
        var (history, key) = (world.History, world.Keys[0]);
        var put = Change.Set(world.NewId(), Attempt.ValueOf(7), Condition.Always, 0);
        var retry = except == "an age" ? put with { RepeatAge = TimeSpan.FromSeconds(1) } : put;
        var isCleared = except != "no clear";
        var answer = new Outcome.Committed(3, Created: isCleared);

        var first = history.Begin(key, put);
        var retries = except == "no overlap" ? null : BeginRetries();
        history.BeginGet(key).End(world.Stamp(), new ReadResult.Found(put.Value!, 1, null));
        if (isCleared) history.BeginClear().End(world.Stamp(), new Outcome.Committed(0, Created: false));
        first.End(world.Stamp(), answer);
        foreach (var attempt in retries ?? BeginRetries()) attempt.End(world.Stamp(), answer);

        Assert.Equal(holds, Linearizability.Holds(history.Told(key)));

        Attempt[] BeginRetries() => [history.Begin(key, retry), history.Begin(key, retry)];
    }
}
