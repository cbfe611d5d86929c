using OrleansKv.Consensus;

namespace OrleansKv.Simulation.Mutants;

/// <summary>Wrong rules for the operations and conditions of docs/changes.md.</summary>
internal static class OperationMutants
{
    public static IEnumerable<Mutant> All => Edits.Select(mutant => mutant with { Theme = ValueChanges.Theme });

    private static IEnumerable<Mutant> Edits =>
    [
        new("a touch drops the value", 100, new Edit(
            typeof(ChangeRules), "Apply", "new(entry.Value, change.ExpiresAt,", "new(null, change.ExpiresAt,")),
    ];
}
