using OrleansKv.Replication.Listing;
using OrleansKv.Replication.Replicas;
using OrleansKv.Replication.Watching;
using OrleansKv.Storage;

namespace OrleansKv.Simulation.Mutants;

/// <summary>Wrong readings of what a listing may skip, and what a clear may erase (rules R63 to R65).</summary>
internal static class ListingMutants
{
    public static IEnumerable<Mutant> All =>
    [
        new("a deletion is skipped before it is chosen", 1000, new Edit(
            typeof(QuorumScan), "ProveAbsentAsync", "others.All(other => other.Held[i] == own.Held[i])",
            "others.Count > 0"))
        {
            Theme = "lists",
        },
        new("a new value stays in a run of deleted keys", 100, new Edit(
            typeof(DeletedRuns), "Storing", "if (_runs.Count > 0) Split(key.Text);", ""))
        {
            Theme = "lists",
        },
        new("a value that is stored during a proof is skipped", 1000, new Edit(
            typeof(DeletedRuns), "EndProof", "unproven.Concat(stored)", "unproven"))
        {
            Theme = "lists",
        },
        new("a range shows system keys", 50, new Edit(
            typeof(ReplicaScan), "Rows", "if (key.IsSystem && !showsSystem) continue;", ""))
        {
            Theme = "lists",
        },
        new("a sweep forgets promises", 100, new Edit(
            typeof(Sweep), "Plan", "clear.State = state with { Floor = floor };", ""))
        {
            Theme = "cleared-lists",
        },
        new("a sweep erases system keys", 100, new Edit(
            typeof(Sweep), "Plan", "system.Union(clear.Rows.Keys)", "clear.Rows.Keys"))
        {
            Theme = "cleared-lists",
        },
    ];
}

/// <summary>Wrong readings of how changes reach those who watch; simulated as whole hosts.</summary>
internal static class WatchMutants
{
    public static IReadOnlyList<Mutant> All { get; } =
    [
        .. Written.Select(mutant => mutant with { Check = typeof(Shells.ShellRun).FullName! }),
        new("a deletion that a blank replaces does not count as erased", 1, new Edit(
            typeof(StoredRow), "IsDeletionErasedBy", "later.FollowsErased(entry)", "later is null"))
        {
            Check = typeof(Shells.RareScenarios).FullName!,
            Theme = "ABlankErasesADeletion",
        },
        new("a new watch settles only the newest changes", 1, new Edit(
            typeof(Replication.Watching.FeedFollower), "SettleStoredAsync", "UpToAsync(since,", "UpToAsync(0,"))
        {
            Check = typeof(Shells.RareScenarios).FullName!,
            Theme = "AnOldAcceptIsChosenAfterAWatchBegins",
        },
    ];

    private static IEnumerable<Mutant> Written =>
    [
        new("the progress of a watermark is taken after the feed was read", 200, new Edit(
            typeof(ChangeFeed), "ReadNew", "Append(page, isWhole ? before : 0, number, peers);",
            "Append(page, isWhole ? before : 0, number, progress());"))
        {
            Theme = "slow-feed",
        },
    ];
}
