using OrleansKv.Simulation.Shells;

namespace OrleansKv.Simulation;

/// <remarks>docs/internals/protocol.md, rules R110 and R123.</remarks>
public sealed class GrainTests
{
    public static TheoryData<string> Reads => [.. GrainReadScenarios.All.Keys];

    public static TheoryData<string> Owners => [.. OwnerScenarios.All.Keys];

    [Theory]
    [MemberData(nameof(Reads))]
    public void A_grain_answers_only_with_the_newest_chosen_entry_in_the_scenario(string name) =>
        Assert.Null(GrainReadScenarios.CheckTheme(1, name));

    [Theory]
    [MemberData(nameof(Owners))]
    public void Operations_reach_the_owner_that_the_membership_names_in_the_scenario(string name)
    {
        var broken = OwnerScenarios.CheckTheme(1, name);
        Assert.True(broken is null, broken);
    }

    /// <summary>Beside majority reads, with two activations of a key, and with views that disagree.</summary>
    [Theory]
    [InlineData("grains", 12)]
    [InlineData("grains-and-clears", 3)]
    [InlineData("grains-and-changes", 2)]
    public void Gets_through_grains_are_linearizable(string theme, int seeds)
    {
        var answered = 0;
        new Search(
            $"whole hosts with {theme}",
            seed => new ShellRun(ShellPlan.FromSeed(seed, theme)),
            seed => ShellRun.Check(ShellPlan.FromSeed(seed, theme)),
            run => answered += ((ShellRun)run).World.GrainReads).Run(usually: seeds, inLongRuns: 500);
        Report.Line($"grains were asked for {answered} gets");
        Assert.True(answered > 0 || Seeds.AreChosen || Seeds.Theme is not null);
    }
}
