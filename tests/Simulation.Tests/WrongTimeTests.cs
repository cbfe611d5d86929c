using OrleansKv.Simulation.Retries;

namespace OrleansKv.Simulation;

/// <summary>Clocks that step, and what they leave behind: docs/internals/protocol/steps.md.</summary>
[Tier(2)]
public sealed class WrongTimeTests
{
    public static TheoryData<string> Scenarios => [.. WrongTimeScenarios.All.Keys];

    [Theory]
    [MemberData(nameof(Scenarios))]
    public void A_scenario_ends_as_the_rules_say(string name)
    {
        var broken = WrongTimeScenarios.CheckTheme(1, name);
        Assert.True(broken is null, broken);
    }

    [Fact]
    public void Nothing_is_applied_twice_while_most_clocks_step_and_retries_are_served_afterward()
    {
        var (first, count) = Seeds.Asked(usually: 2, inLongRuns: 100);
        foreach (var seed in Enumerable.Range(first, count))
            if (RetryRun.WithSteps.Check(seed) is { } broken)
                Assert.Fail($"{broken}\nrepeat: ./test.sh --seed {seed}");
    }
}
