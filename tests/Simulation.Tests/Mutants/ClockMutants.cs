using OrleansKv.Consensus;
using OrleansKv.Replication.Clocks;
using OrleansKv.Replication.Operations;

namespace OrleansKv.Simulation.Mutants;

/// <summary>Wrong readings of whose clock decides about expiry (rules R46 to R48).</summary>
internal static class ClockMutants
{
    public static IEnumerable<Mutant> All =>
    [
        new("one clock decides what has expired", 100, new Edit(
            typeof(StoreTime), "IsDue", "entry.IsOverdue(Median.Earliest)", "entry.IsOverdue(OwnUnixNow)"))
        {
            Theme = "clocks",
        },
        new("a change that expires a value on its way asks no other clock", 200, new Edit(
            typeof(KeyOperations), "OverdueEntry", "&& cluster.StoreTime.IsDue(entry)",
            "&& entry.IsOverdue(cluster.StoreTime.OwnUnixNow)"))
        {
            Theme = "clocks",
        },
        new("a batch that expires and writes in one accept asks no other clock", 200,
            new Edit(typeof(KeyOperations), "ChangeAsync", "new(cluster.StoreTime.Median.Earliest)",
                "new(cluster.StoreTime.OwnUnixNow)"),
            new Edit(
                typeof(Batch), "Decide", "if (!change.Condition.Holds(Entry))",
                """
                if (change.BuildsOnOverdueValue(Entry)) Entry = Entry with { Value = null, ExpiresAt = 0 };
                if (!change.Condition.Holds(Entry))
                """))
        {
            Theme = "clocks",
        },
        new("a time to live counts by the clock of the proposer", 100, new Edit(
            typeof(ClockWait), "WaitForClocksAsync", "{ IsKnown: true, Latest: var now }) return now;",
            "{ IsKnown: true }) return cluster.StoreTime.OwnUnixNow;"))
        {
            Theme = "clocks",
        },
        new("a time to live counts from the slower of two clocks", 500, new Edit(
            typeof(ClockWait), "WaitForClocksAsync", "{ IsKnown: true, Latest: var now }",
            "{ IsKnown: true, Earliest: var now }"))
        {
            Theme = "clocks",
        },
        new("the other clocks are measured against the time of day of this node", 200, new Edit(
            typeof(PeerClock), "Steady", "(long)time.GetElapsedTime(_started).TotalMilliseconds",
            "time.GetUtcNow().ToUnixTimeMilliseconds()"))
        {
            Theme = "clocks",
        },
    ];
}
