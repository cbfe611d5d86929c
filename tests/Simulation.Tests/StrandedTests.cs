using OrleansKv.Simulation.Stranded;

namespace OrleansKv.Simulation;

/// <remarks>docs/internals/protocol/stranded.md.</remarks>
public sealed class StrandedTests
{
    public static TheoryData<string> Scenarios => [.. StrandedScenarios.All.Keys];

    [Theory]
    [MemberData(nameof(Scenarios))]
    public void A_node_that_returns_destroys_nothing_in_the_scenario(string name)
    {
        var (first, count) = Seeds.Asked(usually: 1, inLongRuns: 30);
        foreach (var seed in Enumerable.Range(first, count))
        {
            var broken = StrandedScenarios.CheckTheme(seed, name);
            Assert.True(broken is null, broken);
        }
    }
}
