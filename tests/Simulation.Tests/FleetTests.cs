using OrleansKv.Simulation.Shells;

namespace OrleansKv.Simulation;

/// <summary>Many watchers at one node: docs/internals/protocol/watches.md.</summary>
[Tier(2)]
public sealed class FleetTests
{
    public static TheoryData<string> Scenarios => [.. FleetScenarios.All.Keys];

    [Theory]
    [MemberData(nameof(Scenarios))]
    public void A_scenario_ends_as_the_rules_say(string name)
    {
        var broken = FleetScenarios.CheckTheme(1, name);
        Assert.True(broken is null, broken);
    }

    [Fact]
    public void Watchers_with_random_prefixes_and_options_learn_the_last_value_of_each_key()
    {
        var (first, count) = Seeds.Asked(usually: 10, inLongRuns: 500);
        for (var seed = first; seed < first + count; seed++)
            if (FleetRun.Check(seed) is { } broken)
                Assert.Fail(broken);
    }
}
