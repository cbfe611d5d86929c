using OrleansKv.Simulation.Retries;

namespace OrleansKv.Simulation;

/// <summary>The retries of clients, through the engine: docs/internals/protocol/retries.md.</summary>
public sealed class RetryTests
{
    public static TheoryData<string> Scenarios => [.. RetryScenarios.All.Keys];

    [Theory]
    [MemberData(nameof(Scenarios))]
    public void A_scenario_ends_as_the_rules_say(string name)
    {
        var broken = RetryScenarios.CheckTheme(1, name);
        Assert.True(broken is null, broken);
    }

    [Fact]
    public void Nothing_is_applied_twice_when_retries_overlap_their_first_attempts()
    {
        var (first, count) = Seeds.Asked(usually: 2, inLongRuns: 200);
        var calls = new List<List<string>>();
        foreach (var seed in Enumerable.Range(first, count))
            if (RetryRun.Check(seed, calls) is { } broken)
                Assert.Fail($"{broken}\nrepeat: ./test.sh --seed {seed}");

        var recognized = calls.Count(answers => answers.Count(RetriedCall.IsDone) > 1);
        Report.Line($"retries from seed {first}: {count} seeds, {calls.Count} calls, {recognized} answered more than"
            + $" once, {calls.Count(answers => answers.Contains(RetriedCall.Forgotten))} forgotten");
        Assert.True(Seeds.AreChosen || recognized >= count);
    }
}
