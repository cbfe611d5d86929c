namespace OrleansKv.Simulation.Mutants;

/// <summary>Wrong readings of whose clock decides about expiry (rules R46 to R48).</summary>
internal static class ClockMutants
{
    private const string Group = "Replication/Operations/ReplicaGroup.cs";
    private const string Operations = "Replication/Operations/KeyOperations.cs";
    private const string Clock = "Replication/Clocks/PeerClock.cs";

    public static IEnumerable<Mutant> All =>
    [
        new("one clock decides what has expired", 100, new Edit(
            Group, "entry.IsOverdue(Clock.Earliest)", "entry.IsOverdue(UnixNow)"))
        {
            Theme = "clocks",
        },
        new("a change that expires a value on its way asks no other clock", 200, new Edit(
            Operations, "&& group.IsDue(entry)", "&& entry.IsOverdue(group.UnixNow)"))
        {
            Theme = "clocks",
        },
        new("a batch that expires and writes in one accept asks no other clock", 200,
            new Edit(Operations, "AsOf = group.Clock.Earliest", "AsOf = group.UnixNow"),
            new Edit(
                "Consensus/Batch.cs",
                "if (!change.Condition.Holds(Entry) || change.BuildsOnOverdueValue(Entry))",
                """
                if (change.BuildsOnOverdueValue(Entry)) Entry = Entry with { Value = null, ExpiresAt = 0 };
                        if (!change.Condition.Holds(Entry))
                """))
        {
            Theme = "clocks",
        },
        new("a time to live counts by the clock of the proposer", 100, new Edit(
            Operations, "{ IsKnown: true, Latest: var now }) return now;", "{ IsKnown: true }) return group.UnixNow;"))
        {
            Theme = "clocks",
        },
        new("a time to live counts from the slower of two clocks", 500, new Edit(
            Operations, "{ IsKnown: true, Latest: var now }", "{ IsKnown: true, Earliest: var now }"))
        {
            Theme = "clocks",
        },
        new("the other clocks are measured against the time of day of this node", 200, new Edit(
            Clock,
            "(long)time.GetElapsedTime(_started).TotalMilliseconds",
            "time.GetUtcNow().ToUnixTimeMilliseconds()"))
        {
            Theme = "clocks",
        },
    ];
}
