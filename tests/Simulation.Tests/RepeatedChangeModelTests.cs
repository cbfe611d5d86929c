namespace OrleansKv.Simulation;

/// <summary>How often the model lets a change take effect when two of its attempts get the same answer.</summary>
public sealed class RepeatedChangeModelTests
{
    /// <summary>A put is acknowledged twice with revision 3, and a get has found its value at revision 1.</summary>
    [Theory]
    [InlineData(false, true, true), InlineData(true, true, false), InlineData(false, false, false)]
    public void Only_overlapping_attempts_without_an_age_may_both_take_effect(bool hasAge, bool overlap, bool holds)
    {
        var world = new SeedRun(Plan.FromSeed(1)).World;
        var (history, key) = (world.History, world.Keys[0]);
        var put = Change.Set(world.NewId(), Attempt.ValueOf(7), Condition.Always, 0);
        var retry = hasAge ? put with { RepeatAge = TimeSpan.FromSeconds(1) } : put;
        var answer = new WriteResult.Committed(3, Created: true);

        var first = history.Begin(key, put);
        var second = overlap ? history.Begin(key, retry) : null;
        history.BeginGet(key).End(world.Stamp(), new ReadResult.Found(put.Value!, 1, null));
        history.BeginClear().End(world.Stamp(), new WriteResult.Committed(0, Created: false));
        first.End(world.Stamp(), answer);
        (second ?? history.Begin(key, retry)).End(world.Stamp(), answer);

        Assert.Equal(holds, Linearizability.Holds(history.Told(key)));
    }
}
