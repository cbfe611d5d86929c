using OrleansKv.Replication.Replicas;
using OrleansKv.Replication.Snapshots;
using OrleansKv.Simulation.Shells;

namespace OrleansKv.Simulation.Mutants;

/// <summary>Wrong readings of snapshot listings (rules R200 to R204).</summary>
internal static class SnapshotListingMutants
{
    private static readonly Edit NoExamining = new(
        typeof(ReplicaAlignment), "ExamineAsync", "peers.ToArray()", "peers.ToArray().Take(0)");

    public static IEnumerable<Mutant> All =>
    [
        In("AWriteThatOneReplicaMissedIsListed", "a snapshot listing is of one replica", new(
            typeof(SharedCuts), "TryCutAsync", "nodes.Contains(link.Node)).Reverse()",
            "link.Node == replicas.Self && (nodes = NodeSet.Of(link.Node)).Count > 0)")),
        In("AnEntryOfOneReplicaIsChosenBeforeItIsListed", "a snapshot listing's replicas are not aligned", NoExamining),
        In("AnEntryThatArrivesDuringTheComparisonIsNotListedAlone", "one round aligns the replicas", new(
            typeof(SharedCuts), "TryAlignAsync", "reports.SequenceEqual(before)", "before.Length > 0")),
        In("AnEntryThatArrivesBeforeTheCutIsNotListedAlone", "an aligned cut includes later changes", new(
            typeof(ReplicaSnapshots), "TakeShared", "snapshot.LastChange != cut.LastChange", "cut.LastChange < 0")),
        In("AClearOfOneReplicaIsNotListedAlone", "aligned replicas may be in different clear epochs", new(
            typeof(SharedCuts), "TryAlignAsync", "other.Epoch == reports[0].Epoch", "other.Epoch > 0")),
        In("ALateListingGetsALaterCut", "a snapshot listing joins a cut that has begun", new(
            typeof(SharedCuts), "CutAsync", "lock (_waiting) _waiting.RemoveRange(0, served.Length);",
            "served = [.. _waiting]; _waiting.Clear(); ids = [.. served.Select(_ => ids[0])];")),
        In("ListingsShareOnePauseOfContinuousWrites", "a snapshot listing never pauses writes", new(
            typeof(ReplicaAlignment), "TryHoldAsync", "replica.Held.Begin();", "")),
        In("APauseEndsWithoutItsCut", "the pause for a snapshot listing has no time limit", new(
            typeof(ReplicaAlignment), "TryHoldAsync", "LongestHold", "60_000")),
        In("AnOpenTransactionIsLeftOutAndACommittedOneIsWhole", "a snapshot listing ignores locks", new(
            typeof(SnapshotMerge), "ReadAsync", "row.Entry!.Lock is null", "row.Entry!.Lock is null || IsListing")),
        In("AnOverdueValueIsNotListed", "a snapshot listing deletes no overdue values first", new(
            typeof(SnapshotLister), "BeginAsync", "clock.Now + (clock.Timing.Operation / 4)", "0")),
        In("ASlowListingSurvivesTheLossOfANode", "a page renews only the snapshot that it was read from", new(
            typeof(SnapshotLister), "ReadAsync", "Renew(holders,", "Renew([holder],")),
        new("among random transactions, a snapshot listing's replicas are not aligned", 100, NoExamining)
        {
            Check = typeof(ShellRun).FullName!,
            Theme = "snapshots",
            IsJudgedByClients = true,
        },
    ];

    private static Mutant In(string scenario, string name, Edit edit) =>
        new(name, 1, edit) { Check = typeof(SnapshotScenarios).FullName!, Theme = scenario };
}
