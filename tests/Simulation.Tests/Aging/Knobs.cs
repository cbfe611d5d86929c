using OrleansKv.Consensus;
using OrleansKv.Replication.CatchUp;
using OrleansKv.Replication.Deletion;
using OrleansKv.Replication.Expiry;
using OrleansKv.Replication.Histories;
using OrleansKv.Replication.Integrity;
using OrleansKv.Replication.Listing;
using OrleansKv.Replication.Proposing;
using OrleansKv.Replication.Reads;
using OrleansKv.Replication.Replicas;
using OrleansKv.Replication.Restores;
using OrleansKv.Replication.Retries;
using OrleansKv.Replication.Routing;
using OrleansKv.Replication.Transactions;
using OrleansKv.Replication.Watching;
using OrleansKv.Simulation.Shells;
using OrleansKv.Storage;

namespace OrleansKv.Simulation.Aging;

/// <summary>The constants of the product that seeds draw. A new bound, page size or pause belongs here.</summary>
internal static class Knobs
{
    /// <summary>How much larger pages are in a <see cref="LastingFaultRun"/>, which has far more keys.</summary>
    private const int LastingScale = 8;

    private static readonly Knob CatchUpPage = PageOfCatchUp("Page", 2, 4);

    public static readonly IReadOnlyList<Knob> All =
    [
        // Erasing and expiry
        Throttle(typeof(Eraser), "Page", 1, 3),
        Throttle(typeof(Eraser), "MaxExamined", 1, 3),
        Throttle(typeof(Eraser), "ParallelSpreads", 1, 2),
        Throttle(typeof(RecentErasures), "Capacity", 1, 2),
        Size(typeof(ChangeCursor), "Page", 1, 3),
        PartOfGrace(typeof(RowUpkeep), "IdlePause", 10),
        Size(typeof(ExpiryQueue), "smallestBound", 1, 4) with { Gate = "due >= Horizon" },
        Size(typeof(ExpiryWalk), "Page", 1, 3),
        Throttle(typeof(Expirer), "Parallel", 1, 3),
        new(typeof(ExpiryTurns), "TakeoverDelay", (plan, _) => plan.Timing.Suspicion),
        Size(typeof(ClearedRowEraser), "Page", 1, 3),
        Size(typeof(Sweep), "MaxKeptRows", 0, 1),
        new(typeof(Limits), "DeletedHistoryAge", (_, _) => 1000)
        {
            Gate = "OverdueAt(history, rule, entry.IsTombstone) <= now",
        },

        // Retries. A paused node delays a request by more than a tiny slack or window allows for.
        WithoutPauses(typeof(RetryDates), "AgeSlack", 10 * ShellPlan.ClockSkew) with { Gate = "sentAfter > 0" },
        WithoutPauses(typeof(RetryNote), "Window", 5000),
        new(typeof(DroppedIds), "Recent", (_, _) => 500),
        Size(typeof(DroppedIds), "BlockBytes", 1000, 2000),
        Size(typeof(DroppedIds), "MinBlocks", 2, 2),
        Size(typeof(DroppedIds), "MaxBlocks", 2, 3) with { Gate = "_blocks.Count >= MaxBlocks" },

        // Reads of the disk
        Throttle(typeof(RowFetcher), "Parallel", 1, 2) with { Gate = "store.IsInMemory(key)" },

        // Catch-up and terms
        PageOfCatchUp("ShortPage", 1, 4),
        CatchUpPage,
        Size(typeof(PeerCatchUp), "Backlog", 1, 4),
        Throttle(typeof(PeerCatchUp), "Parallel", 1, 2),
        Throttle(typeof(PeerCatchUp), "MaxCopyWait", 1, 1),
        Throttle(typeof(ShareTerm), "MaxGivenUp", 1, 2),
        Throttle(typeof(ShareTerm), "MaxClaims", 2, 8),
        Throttle(typeof(Ballot), "TermLength", 4, 16) with { Gate = "Seq % TermLength == TermLength - 1" },
        Throttle(typeof(ChangeDispatcher), "Reach", 4, 16),

        // Queues
        Throttle(typeof(Replication.Replicas.Replica), "MaxBatch", 1, 3),
        // Catch-up repairs refused copies only after the queue has taken their whole page, so a page must fit into it.
        Throttle(typeof(Limits), "ReplicaQueue", 4, 16) with { Requires = CatchUpPage },
        Throttle(typeof(Limits), "PeerQueue", 8, 16),
        Throttle(typeof(WaitingOperations), "most", 4, 16),
        Size(typeof(ActivationBudget), "PerSecond", 1, 2) with { Gate = "next > now + SecondMilliseconds" },

        // Watches
        Size(typeof(ChangeFeed), "Capacity", 2, 8),
        Size(typeof(ChangeFeed), "MaxSearched", 1, 3),
        Size(typeof(ChangeFeed), "Page", 1, 3),
        Size(typeof(ChangeFeed), "WatcherPage", 1, 3),
        Size(typeof(BacklogPages), "Page", 1, 3),
        Size(typeof(BacklogPages), "MaxBytes", 50, 500),
        Size(typeof(BacklogPages), "IdleTicks", 1, 2),
        Size(typeof(WatcherTurns), "Batch", 1, 2),
        Size(typeof(Audience), "MaxUnscreened", 1, 2),
        Size(typeof(DeliveredValues), "MaxKeys", 1, 2),
        Size(typeof(DeliveredValues), "MaxBytes", 300, 900),
        Size(typeof(CoalescedReads), "MaxKept", 1, 2),
        Size(typeof(DeliveredRevisions), "Capacity", 1, 2),
        Size(typeof(RevisionTrail), "Generation", 1, 2),
        Size(typeof(WatchSnapshot), "SnapshotPage", 1, 3),
        Size(typeof(PeerFeeds), "MaxPages", 4, 4),
        Size(typeof(PeerFeeds), "MaxRequests", 1, 1),

        // Listings
        Size(typeof(SharedPages), "MaxWait", 1, 2),
        Size(typeof(DeletedRuns), "LongestRun", 2, 2),
        Size(typeof(DeletedRuns), "MaxRuns", 1, 4),
        Size(typeof(DeletedRuns), "MaxKeys", 1, 1),
        Size(typeof(ReplicaScan), "MaxSeeks", 1, 2),
        Size(typeof(ReplicaScan), "MaxCountedPages", 1, 2),
        Size(typeof(ReplicaPage), "MaxSeeks", 1, 2),

        // Other upkeep
        new(typeof(SlotCleaner), "Pause", (_, _) => 100)
        {
            Gate = "looks > (slot.Node == self ? 1 : ForeignLooks)",
        },
        Size(typeof(ReplicaComparison), "MaxOpen", 1, 3),
        Size(typeof(ReplicaComparison), "MaxDifferent", 1, 3),
        Size(typeof(ReplicaComparison), "Page", 1, 3),
        Size(typeof(FloorRaise), "PageRows", 1, 3),
        Size(typeof(HiddenRevisions), "Parallel", 1, 2),
        Size(typeof(Engine.Histories), "PurgePage", 1, 2),
        Throttle(typeof(CensusComparison), "RowsPerChange", 0, 1),
        // With 0, a comparison may make any number of lookups. With 1,000, it gives up after its first one.
        new(typeof(CensusComparison), "RowsPerLookup", (plan, dice) =>
            plan.DemandsProgress ? null : dice.Pick(0, 1000)),
    ];

    /// <summary>The size of a page or a cache.</summary>
    private static Knob Size(Type type, string name, int least, int most) =>
        new(type, name, (plan, dice) => dice.Between(least, most) * (plan.DemandsProgress ? LastingScale : 1));

    /// <summary>A bound that costs time or prepares when it is tiny, so it stays real where those are judged.</summary>
    private static Knob Throttle(Type type, string name, int least, int most) =>
        new(type, name, (plan, dice) => plan.DemandsProgress ? null : dice.Between(least, most));

    /// <summary>
    /// A page of catch-up. A share term is renewed only after a copy (rule R58), and new keys need a prepare until its
    /// last page. So the size stays real where those prepares are judged.
    /// </summary>
    private static Knob PageOfCatchUp(string name, int least, int most)
    {
        var size = Size(typeof(PeerCatchUp), name, least, most);
        return size with { Tiny = (plan, dice) => plan.KeepsShareTerms ? null : size.Tiny(plan, dice) };
    }

    private static Knob PartOfGrace(Type type, string name, int parts) =>
        new(type, name, (plan, _) => Math.Clamp(plan.Timing.Grace / parts, 20, 1000));

    private static Knob WithoutPauses(Type type, string name, long milliseconds) =>
        new(type, name, (plan, _) => plan.PauseEvery == 0 ? milliseconds : null);
}
