using OrleansKv.Consensus;
using OrleansKv.Replication.Operations;

namespace OrleansKv.Simulation.Mutants;

/// <summary>Wrong readings of when a repeat may be applied although its id is not found (rule R60).</summary>
internal static class RepeatMutants
{
    public static IEnumerable<Mutant> All =>
    [
        new("a repeat whose id is not found is applied", 100, new Edit(
            typeof(Batch), "Decide", "if (MayHaveDropped(change))", "if (Entry.Since < 0)"))
        {
            Theme = "repeats",
        },
        new("the age of a repeat has no slack", 1000, new Edit(
            typeof(ClusterContext), "WithSentAfter", "change.Age + AgeSlack", "change.Age"))
        {
            Theme = "repeats",
        },
        new("the time of a dropped id is forgotten", 100, new Edit(
            typeof(Batch), "Remember", "Math.Max(sinceTime, dropped)", "before.SinceTime"))
        {
            Theme = "repeats",
        },
    ];
}
