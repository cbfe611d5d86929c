using OrleansKv.Simulation.Shells;
using static OrleansKv.Simulation.Retries.RetriedCall;
using static OrleansKv.Simulation.Shells.TransactionScript;

namespace OrleansKv.Simulation.Retries;

/// <summary>
/// Retries while clocks are set (rule R148). The witness ends any story in which an id is applied twice.
/// </summary>
internal static class ClockStepScenarios
{
    private const int Minute = 60_000;

    public static IEnumerable<Action<TransactionScript>> All =>
    [
        AllClocksStepForward, AllClocksStepInSmallSteps, AllClocksStepBackAndReturn, ANoteOutlivesAStepBack,
        OneClockSteps, RetriesAreDatedAgainAfterAStep,
    ];

    /// <summary>The retries come later than any that was dated before the step could.</summary>
    private static void AllClocksStepForward(TransactionScript s)
    {
        RetriedCall[] calls = [Increment("i"), Transfer("t")];
        foreach (var call in calls) s.Succeed(s.A, call);
        s.SetClocks(Minute);
        s.DropIds(2);
        s.Pass(15_000);
        foreach (var call in calls) Expect(Forgotten, s.Send(s.B, call, age: 16_000), $"the retry of {call.Name}");
    }

    private static void AllClocksStepInSmallSteps(TransactionScript s)
    {
        var began = s.World.Now;
        s.Succeed(s.A, Increment("i"));
        for (var error = 800; error < Minute / 2; error += 800) s.SetClocks(error);
        s.DropIds(1);
        Expect(Forgotten, s.Send(s.B, Increment("i"), age: s.World.Now - began), "the retry");
    }

    /// <summary>The time is right again when the retry arrives.</summary>
    private static void AllClocksStepBackAndReturn(TransactionScript s)
    {
        s.SetClocks(-Minute);
        s.Succeed(s.A, Increment("i"));
        s.SetClocks(0);
        s.DropIds(1);
        Expect(Forgotten, s.Send(s.B, Increment("i"), age: 1000), "the retry");
    }

    /// <summary>A retry is noted, and the next one applied after the step. Then the first attempt arrives.</summary>
    private static void ANoteOutlivesAStepBack(TransactionScript s)
    {
        var first = Change.Increment(s.World.NewId(), 1);
        s.Do(s.A, async host =>
        {
            await host.Store.NoteRetriesAsync([first.RetriedAfter(100)], host.Arrive(), default);
            return true;
        });
        s.SetClocks(-Minute);
        Expect(true, Send(first.RetriedAfter(500)) is Outcome.Committed, "the retry is applied");
        s.Pass(21_000);
        s.DropIds(1);
        Expect(1, (Send(first) as Outcome.Committed)?.Revision, "the revision of the first attempt");

        Outcome Send(Change change) => s.Do(s.A, host => host.Store.ChangeAsync(Counter, change, default).AsTask());
    }

    /// <summary>A retry whose first attempt was lost arrives before the node has measured the clocks again.</summary>
    private static void OneClockSteps(TransactionScript s)
    {
        s.DropIdsLongAgo();
        foreach (var error in new[] { 600, Minute, -Minute })
        {
            s.B.SetClock(error);
            s.Succeed(s.B, Increment($"{error}"), age: 100);
        }
    }

    private static void RetriesAreDatedAgainAfterAStep(TransactionScript s)
    {
        s.SetClocks(Minute);
        s.DropIdsLongAgo();
        s.Succeed(s.B, Increment("lost"), age: 100);
    }

    public static void SetClocks(this TransactionScript s, long error)
    {
        foreach (var node in s.World.Nodes) node.SetClock(error);
        s.Pass(250);
    }

    /// <summary>Changes both keys until they have dropped exactly their oldest ids, so many of them.</summary>
    public static void DropIds(this TransactionScript s, int oldest)
    {
        while (s.Chosen(Counter).Since < oldest) s.Transact(s.A, _ => Task.FromResult(new[] { 1, 1 }))();
    }

    /// <summary>Leaves the counter with a dropped id that no replica keeps, so only a dated retry is applied.</summary>
    public static void DropIdsLongAgo(this TransactionScript s)
    {
        s.Succeed(s.A, Increment("old"));
        s.Pass(21_000);
        s.DropIds(1);
    }
}
