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
}
