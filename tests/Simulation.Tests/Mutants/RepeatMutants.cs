namespace OrleansKv.Simulation.Mutants;

/// <summary>Wrong readings of when a repeat may be applied although its id is not found (rule R60).</summary>
internal static class RepeatMutants
{
    private const string Group = "Replication/Operations/ReplicaGroup.cs";
    private const string Batch = "Consensus/Batch.cs";

    public static IEnumerable<Mutant> All =>
    [
        new("a repeat whose id is not found is applied", 100, new Edit(
            Batch, "if (MayHaveDropped(change))", "if (Entry.Since < 0)"))
        {
            Theme = "repeats",
        },
        new("the age of a repeat has no slack", 1000, new Edit(
            Group, "change.Age + AgeSlack", "change.Age"))
        {
            Theme = "repeats",
        },
        new("the time of a dropped id is forgotten", 100, new Edit(
            Batch, "Math.Max(sinceTime, dropped)", "before.SinceTime"))
        {
            Theme = "repeats",
        },
    ];
}
