using OrleansKv.Simulation.Mutants;
using Xunit.Abstractions;

namespace OrleansKv.Simulation;

/// <summary>Each wrong reading of the design must be caught: else the simulation proves nothing.</summary>
[Tier(2)]
public sealed class NegativeControlTests(MutantBuild build, ITestOutputHelper output) : IClassFixture<MutantBuild>
{
    public static TheoryData<string> Names =>
        [.. Readings.Mutants.Select(m => m.Name)];

    [Theory]
    [MemberData(nameof(Names))]
    public void It_is_caught_when(string name) =>
        Control.Demand(Readings.Mutants.Single(m => m.Name == name), build, output);

    [Fact]
    public void Unchanged_it_is_not_caught()
    {
        Assert.Null(build.RunUnchanged(new("unchanged", 1), 1));
        Assert.Null(LowestRevision.Check(1));
        Assert.Null(MixedEpochs.Check(1));
    }
}

/// <summary>Each wrong reading in the product's shells must be caught by whole hosts under a seed.</summary>
[Tier(2)]
public sealed class ShellControlTests(MutantBuild build, ITestOutputHelper output) : IClassFixture<MutantBuild>
{
    public static TheoryData<string> Names => [.. ReplicationMutants.All.Select(m => m.Name)];

    [Theory]
    [MemberData(nameof(Names))]
    public void It_is_caught_when(string name) =>
        Control.Demand(ReplicationMutants.All.Single(m => m.Name == name), build, output);

    [Fact]
    public void Unchanged_it_is_not_caught()
    {
        var broken = build.RunUnchanged(ReplicationMutants.All[0], 1);
        Assert.True(broken is null, broken);
    }
}

internal static class Control
{
    /// <summary>
    /// A mutant must be caught within its seeds; and by its edits: with the same seed, the unchanged code must pass.
    /// </summary>
    public static void Demand(Mutant mutant, MutantBuild build, ITestOutputHelper output)
    {
        Assert.True(mutant.Seeds <= 1000, $"'{mutant}' needs more than a thousand seeds. Write a scenario for it.");
        foreach (var seed in KnownSeeds.Of(mutant))
        {
            if (build.Run(mutant, seed) is not { } broken) continue;
            output.WriteLine($"{mutant}: {broken.Split('\n')[0]}");
            var otherwise = build.RunUnchanged(mutant, seed);
            Assert.True(otherwise is null, otherwise);
            Report.Control(mutant.Name, mutant.IsScenario ? "by its scenario" : $"by seed {seed} of {mutant.Seeds}");
            return;
        }
        Assert.Fail($"'{mutant}' went unnoticed in {mutant.Seeds} seeds");
    }
}
