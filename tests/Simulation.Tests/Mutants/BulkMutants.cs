using OrleansKv.Consensus;
using OrleansKv.Replication.Routing;
using OrleansKv.Simulation.Shells;

namespace OrleansKv.Simulation.Mutants;

/// <summary>Wrong readings of bulk rounds (rule R210).</summary>
internal static class BulkMutants
{
    public static IEnumerable<Mutant> All => new Mutant[]
    {
        new("a bulk round reports a change without a majority", 60, new Edit(
            typeof(BulkRound), "OutcomeOf", "_keys[index].Tally.IsWon", "_keys[index].Tally.Answers > 0")),
        new("a claim ends when its bulk round is sent", 60, new Edit(
            typeof(BulkRound), "TryAdd", "claim.Sent(OnlyRound);", "")),
        new("a lost bulk change is sent again without closing its fence", 60, new Edit(
            typeof(ChangeDispatcher), "RunManyAsync", "outcomes[i] = result;",
            "outcomes[i] = result is Outcome.Unknown ? null : result;")),
    }.Select(m => m with { Check = typeof(ShellRun).FullName!, Theme = "bulk" });
}
