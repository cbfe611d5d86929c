using OrleansKv.Simulation.Mutants;
using OrleansKv.Simulation.Shells;
using Xunit.Abstractions;

namespace OrleansKv.Simulation;

/// <summary>Every operation and condition on values under a seed, with the controls of their rules.</summary>
[Collection(HostControls.Name)]
public sealed class OperationTests(MutantBuild build, ITestOutputHelper output)
{
    private const string Theme = ValueChanges.Theme;

    public static TheoryData<string> Names => [.. OperationMutants.All.Select(m => m.Name)];

    [Fact]
    public void They_are_linearizable() => new Search(
        "the protocol with operations on values",
        seed => new SeedRun(Plan.FromSeed(seed, Theme)),
        seed => SeedRun.Check(Plan.FromSeed(seed, Theme))).Run(usually: 45, inLongRuns: 3000);

    [Fact]
    public void They_are_linearizable_in_whole_hosts() => new Search(
        "whole hosts with operations on values",
        seed => new ShellRun(ShellPlan.FromSeed(seed, Theme)),
        seed => ShellRun.Check(ShellPlan.FromSeed(seed, Theme))).Run(usually: 5, inLongRuns: 300);

    [Theory, Tier(2)]
    [MemberData(nameof(Names))]
    public void It_is_caught_when(string name) =>
        Control.Demand(OperationMutants.All.Single(m => m.Name == name), build, output);
}
