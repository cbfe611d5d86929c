using OrleansKv.Replication.Listing;
using OrleansKv.Replication.Replicas;
using OrleansKv.Replication.Snapshots;

namespace OrleansKv.Simulation.Mutants;

/// <summary>
/// Wrong readings of backups and pages (rules R79 to R88). Those that need fixed roles are scenarios, in
/// tests/Replication.Tests/Snapshots.
/// </summary>
internal static class SnapshotMutants
{
    public static IEnumerable<Mutant> All =>
    [
        .. OfBackups.Select(mutant => mutant with { Theme = "backups" }), .. OfPages,
        new("a backup ignores locks", 300, new Edit(
            typeof(SnapshotMerge), "ResolveAsync", "return slot.Resolve(key, locked);", "return locked;"))
        {
            Theme = "transaction-backups",
        },
    ];

    private static IEnumerable<Mutant> OfBackups =>
    [
        new("a backup reads one replica", 300, new Edit(
            typeof(SnapshotReader), "TryCutAsync", "if (chain is not { } nodes) return default;",
            "var nodes = Consensus.NodeSet.Of([replicas.Self]);")),
        new("a cut does not check that nothing was committed", 1000, new Edit(
            typeof(CutChain), "PassOn", "hold.IsUnbroken ? null : TooSlow(next.Node)", "(string?)null")),
        new("a backup skips tombstones", 300, new Edit(
            typeof(SnapshotMerge), "Newest", "!reported.IsPreferredTo(best)",
            "!reported.IsPreferredTo(best) || !rows[i].HasValue")),
        new("a backup prefers the entries of its own replica", 300, new Edit(
            typeof(SnapshotMerge), "Newest", "!reported.IsPreferredTo(best)",
            "!reported.IsPreferredTo(best) || newest >= 0")),
        new("the floor of a backup is that of its values", 300, new Edit(
            typeof(ReplicaPage), "Add", "row.Entry?.HighestRevision ?? 0",
            "row.Entry is { IsTombstone: false } live ? live.Revision : 0")),
    ];

    private static IEnumerable<Mutant> OfPages =>
    [
        new("a page believes its own replica", 300, new Edit(
            typeof(QuorumPage), "Judge", "if (!quorum.IsMet(same)) continue;", ""))
        {
            Theme = "pages",
        },
        new("a page believes the highest ballot", 1000, new Edit(
            typeof(QuorumPage), "Judge", "rows[i].Accepted == row.Accepted", "rows[i].Accepted <= row.Accepted"))
        {
            Theme = "pages",
        },
    ];
}
