using OrleansKv.Consensus;
using OrleansKv.Replication.Peers;
using OrleansKv.Storage;

namespace OrleansKv.Replication.Cluster;

/// <summary>Additional rules for forming a cluster from disks that were restored from a backup (rule R86).</summary>
internal static class RestoredDisks
{
    /// <summary>
    /// Whether the cluster was formed with this disk. A restored disk must join no other cluster: its rows would bring
    /// back keys whose tombstones were erased, and their ballot may identify different entries there.
    /// </summary>
    public static bool IsFounder(ClusterConfiguration configuration, NodeId node, Guid disk) =>
        configuration.Find(node) is { Joined: 1 } voter && voter.DiskId == disk;

    internal static FormationStep.Refuse Refusal(NodeId peer) => new(
        $"it has loaded a backup, but {peer} already belongs to a cluster. Start it again: it then drops the backup."
        + " To restore the backup instead, start all nodes with empty folders",
        IsTransient: true);

    /// <summary>
    /// The initial catch-up positions of a disk that was restored from a backup. The other founding voters have the
    /// same rows under the same change numbers, so catch-up skips those.
    /// </summary>
    internal static IEnumerable<PeerProgress> Progress(IAcceptorStore store, ClusterConfiguration first) =>
        store is { Origin: { } origin, Configuration: null }
            ? first.Voters.Where(voter => voter.Joined == 1 && voter.Node != store.Identity.Node)
                .Select(voter => new PeerProgress(voter.Node, voter.DiskId, origin.Rows))
            : [];

    /// <returns>Why the cluster is not formed although all nodes have met; null if no node disagrees.</returns>
    internal static string? Disagreement(Hello mine, IEnumerable<Hello> met) =>
        mine.Forming != Guid.Empty
        && met.FirstOrDefault(theirs => theirs.Forming != Guid.Empty && theirs.Forming != mine.Forming) is { } other
            ? $"{mine.Node} and {other.Node} would form different clusters: start all nodes with the same backup to"
                + " restore, or all with empty folders and without one. If they have the same backup, restart them"
            : null;
}
