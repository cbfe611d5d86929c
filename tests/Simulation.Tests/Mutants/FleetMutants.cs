using OrleansKv.Replication.Listing;
using OrleansKv.Replication.Watching;
using OrleansKv.Simulation.Shells;

namespace OrleansKv.Simulation.Mutants;

/// <summary>Wrong readings of the rules for many watchers, R153 to R156.</summary>
internal static class FleetMutants
{
    public static IEnumerable<Mutant> All =>
    [
        Wrong("a sleeper keeps its old position", "ASleeperOutlivesTheErasingOfOtherKeys",
            new(typeof(FeedFollower), "NextAsync", "cursor.Advance(page.Start)", "cursor.Advance(0)")),
        Wrong("a sleeper passes a deletion that the feed missed", "ASleeperResyncsIfTheFeedMissedADeletion",
            new(typeof(ChangeFeed), "Append", "erased > from", "erased < 0")),
        Wrong("a watcher does not notice that a deletion was erased", "ASleeperResyncsIfTheFeedMissedADeletion",
            new(typeof(FeedFollower), "NextAsync", "if (MayHaveMissed(cursor.Position)) yield break;", "")),
        Wrong("a shared page serves a watcher from before its start", "WatchersThatResumeShareThePages",
            new(typeof(BacklogPages), "Find", "position < node.Value.Since", "position < 0")),
        Wrong("a listing joins a read that has begun", "ListingsShareAReadThatBeginsAfterThem",
            new(typeof(SharedPages), "ReadAsync", "{ HasBegun: false }", "not null")),
        Wrong("all woken watchers are released together", "OtherWorkWaitsForOneBatchOfWatchers",
            new(typeof(WatcherTurns), "RunAsync", "await Task.Yield();", "")),
        Wrong("a renewal is judged by the events of other watchers", "ANewWatcherGetsTheFirstRenewal",
            new(typeof(DeliveredValues), "TryAdd", "if (holders.Has(seat))", "if (holders.Count > 0)")),
        Wrong("a renewal is judged without its value", "APutThatARenewalFollowsIsDelivered",
            new(typeof(DeliveredValues), "HoldersOf", "holders.Value == value", "value is not null")),
        Wrong("a watch without values skips across a gap", "AWatchWithoutValuesSkipsOnlyConsecutiveRenewals",
            new(typeof(DeliveredValues), "Examine", "revision > holders.Revision + 1", "revision < 0")),
    ];

    private static Mutant Wrong(string name, string scenario, Edit edit) =>
        new(name, 1, edit) { Check = typeof(FleetScenarios).FullName!, Theme = scenario };
}
