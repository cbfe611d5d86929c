using OrleansKv.Consensus;

namespace OrleansKv.Simulation.Mutants;

/// <summary>Wrong rules for the operations and conditions of docs/changes.md.</summary>
internal static class OperationMutants
{
    public static IEnumerable<Mutant> All => Edits.Select(mutant => mutant with { Theme = ValueChanges.Theme });

    private static IEnumerable<Mutant> Edits =>
    [
        new("a touch drops the value", 100, new Edit(
            typeof(ChangeRules), "Apply", "new(entry.Value, change.Expiry,", "new(null, change.Expiry,")),
        new("a condition on the value holds for every value", 100, new Edit(
            typeof(Condition), "HoldsFor", "&& ValueEquals(value.Bytes.Span).Tag == Tag", "")),
        new("a condition on the value holds for an absent key", 100, new Edit(
            typeof(Condition), "HoldsFor", "ConditionKind.Value => value is not null &&",
            "ConditionKind.Value => value is null ||")),
        new("a condition that held for an overdue value, which its batch replaced, has failed", 500, new Edit(
            typeof(Batch), "Decide", "new Outcome.Overdue()",
            "change.Condition.Tag is null ? new Outcome.Overdue() : new Outcome.ConditionFailed(Entry.Revision)")),
        new("a value that is returned is not deleted", 100, new Edit(
            typeof(ChangeRules), "Apply", "ChangeKind.GetAndDelete => new(null,",
            "ChangeKind.GetAndDelete => new(entry.Value,")),
        new("a retry gets the current value instead of the one that was returned", 500, new Edit(
            typeof(Batch), "Decide", "(same.Result ?? Forgotten, null)",
            "(same.Result! with { Value = same.Value is null ? null : Entry.Value ?? same.Value }, null)")),
        new("an append replaces the value", 100, new Edit(
            typeof(ChangeRules), "Append", "Join(start, end.Bytes.Span)", "Join(default, end.Bytes.Span)")),
        new("a retried append is applied again", 200, new Edit(
            typeof(Batch), "Decide", "var found = Entry.Find(change.Id);",
            "var found = change.Kind == ChangeKind.Append ? null : Entry.Find(change.Id);")),
    ];
}
