using OrleansKv.Simulation.Shells;

namespace OrleansKv.Simulation;

/// <summary>Transactions among whole hosts: docs/internals/protocol.md, Transactions.</summary>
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

    [Theory]
    [InlineData("transactions", 10)]
    [InlineData("transactions-and-clears", 5)]
    [InlineData("transactions-and-nodes", 3)]
    public void Whole_hosts_keep_transactions_strictly_serializable(string theme, int seeds)
    {
        var runs = new List<(int Requests, int Commits, bool IsUndecided)>();
        new Search(
            $"whole hosts with {theme}",
            seed => new ShellRun(ShellPlan.FromSeed(seed, theme)),
            seed => ShellRun.Check(ShellPlan.FromSeed(seed, theme)),
            run => Note(((ShellRun)run).World.Transactions)).Run(usually: seeds, inLongRuns: 1000);
        var (commits, undecided) = (runs.Sum(run => run.Commits), runs.Count(run => run.IsUndecided));
        Report.Line($"{runs.Sum(run => run.Requests)} requests, {commits} of them acknowledged with several writes;"
            + $" {undecided} histories undecided");
        Assert.True(Seeds.AreChosen || (commits >= runs.Count && undecided * 10 <= runs.Count));

        void Note(TransactionHistory history) => runs.Add((history.Requests, history.Commits, history.IsUndecided));
    }
}
