using OrleansKv.Simulation.Shells;

namespace OrleansKv.Simulation;

/// <summary>Transactions among whole hosts: docs/internals/protocol/transactions.md.</summary>
public sealed class TransactionTests
{
    public static TheoryData<string> Scenarios => [.. TransactionScenarios.All.Keys];

    public static TheoryData<string> OfGroups => [.. GroupScenarios.All.Keys];

    [Theory]
    [MemberData(nameof(OfGroups))]
    public void A_scenario_with_a_group_ends_as_the_rules_say(string name)
    {
        var broken = GroupScenarios.CheckTheme(1, name);
        Assert.True(broken is null, broken);
    }

    [Theory]
    [MemberData(nameof(Scenarios))]
    public void A_scenario_ends_as_the_rules_say(string name)
    {
        var broken = TransactionScenarios.CheckTheme(1, name);
        Assert.True(broken is null, broken);
    }
}
