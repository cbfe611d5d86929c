using OrleansKv.Replication.Watching;

namespace OrleansKv.Simulation.Mutants;

/// <summary>Wrong readings of how changes reach those who watch; simulated as whole hosts.</summary>
internal static class WatchMutants
{
    public static IReadOnlyList<Mutant> All { get; } =
    [
        .. Written.Select(mutant => mutant with { Check = typeof(Shells.WatchRun).FullName! }),
    ];

    private static IEnumerable<Mutant> Written =>
    [
        new("the progress of a watermark is taken after the feed was read", 200, new Edit(
            typeof(ChangeFeed), "ReadNew", "Append(page, isWhole ? before : 0, peers);",
            "Append(page, isWhole ? before : 0, progress());"))
        {
            Theme = "slow-feed",
        },
        new("a watcher does not notice that a deletion was erased", 200, new Edit(
            typeof(Watcher), "NextAsync", "if (MayHaveMissed(Position)) yield break;", ""))
        {
            Theme = "erased",
        },
    ];
}
