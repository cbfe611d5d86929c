using OrleansKv.Engine;
using OrleansKv.Replication.Histories;
using OrleansKv.Replication.Keys;
using OrleansKv.Replication.Transactions;
using OrleansKv.Simulation.Shells;

namespace OrleansKv.Simulation.Mutants;

/// <summary>Wrong ways to keep clients and a restore apart (rules R175 to R177).</summary>
internal static class RestoreMutants
{
    public static IEnumerable<Mutant> All =>
    [
        Wrong("a change ignores an unfinished restore", "AnUnfinishedRestoreBlocksEveryNode",
            new(typeof(KeyOperations), "PrepareAsync", "!change.Options.IsRestore", "change.Options.IsRestore")),
        Wrong("a history policy ends an unfinished restore", "AnUnfinishedRestoreBlocksEveryNode",
            new(typeof(PolicyEdits), "WithoutFutureTimes", "WithRestores(table.Restores)",
                "WithRestores(table.Policies.Count > 0 ? RestoreState.Empty : table.Restores)")),
        Wrong("a transaction ignores an unfinished restore", "AnUnfinishedRestoreBlocksTransactions",
            new(typeof(GroupDecision), "DecideAsync", "!plan.Identity.Options", "plan.Identity.Options")),
        Wrong("a restored sequence continues after its head", "ARestoredSequenceSkipsAhead",
            new(typeof(Restores), "BeginRestoreAsync", "Application = caller.Application", "Floor = 0")),
        Wrong("a restore admits its clients before it has finished", "OnlyAFinishedRestoreAdmitsItsClients",
            new(typeof(Restores), "CheckDataIdAsync", "state.Accepts(expected, application)",
                "state.Unfinished.Count > 0")),
        Wrong("a late part is checked against a stale copy of the restores", "NoNodeTakesAPartOfAnEndedRestore",
            new(typeof(Restores), "CheckUnfinishedAsync", "await engine.RestoreStateAsync(cancellation)",
                "await Task.FromResult(engine.Store.Restores?.Known)")),
    ];

    private static Mutant Wrong(string name, string scenario, Edit edit) =>
        new(name, 1, edit) { Check = typeof(HistoryScenarios).FullName!, Theme = scenario };
}
