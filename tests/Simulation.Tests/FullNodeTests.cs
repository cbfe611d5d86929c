using OrleansKv.Simulation.Shells;

namespace OrleansKv.Simulation;

/// <summary>A node that serves while its replica does not follow: docs/internals/protocol/watches.md.</summary>
public sealed class FullNodeTests
{
    public static TheoryData<string> Scenarios => [.. FullNodeScenarios.All.Keys];

    [Theory]
    [MemberData(nameof(Scenarios))]
    public void A_scenario_ends_as_the_rules_say(string name)
    {
        var broken = FullNodeScenarios.CheckTheme(1, name);
        Assert.True(broken is null, broken);
    }
}
