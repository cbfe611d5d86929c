using OrleansKv.Consensus;
using OrleansKv.Replication.Operations.Context;
using OrleansKv.Replication.Operations.Maintenance;
using OrleansKv.Replication.Peers;

namespace OrleansKv.Replication.Background;

/// <summary>
/// Replaces the failed writes that this replica still holds from before an absence (rule R192). A share term needs
/// that, because its proposers start from this replica's rows without asking a peer.
/// </summary>
internal sealed class StrandedRows(ClusterContext cluster, KeyMaintenance maintenance)
{
    /// <summary>The most keys that are repaired concurrently. Each may hold a value of 1 MiB.</summary>
    private const int Parallel = 16;

    private IReplicaLink Own => cluster.Replicas.Links[0];

    /// <summary>
    /// Repairs each key of the share whose entry the peer rules out. Only the rows that the peer's catch-up has not
    /// examined can be such entries, so this reads the end of the change index.
    /// </summary>
    /// <param name="reconciled">The peer's <see cref="ReplicaState.Reconciled"/>.</param>
    /// <param name="share">A term that this replica has promised, so that no older write can follow the check.</param>
    /// <returns>False if a replica did not answer, or a repair failed.</returns>
    public async Task<bool> RepairAsync(IReplicaLink peer, Ballot reconciled, ShareTerm share, Quorum quorum)
    {
        if (reconciled.IsNone) return true;
        var since = 0L;
        while (true)
        {
            // The position is read for each page, because it jumps once the peer has compared itself with a new disk.
            if (await AskAsync(peer, new PeerRequest.Copies([]), quorum) is not PeerReply.Copies progress) return false;
            since = Math.Max(since, progress.Examined.GetValueOrDefault(cluster.Self));
            var changes = new PeerRequest.Changes(since, Limits.PageKeys);
            if (await AskAsync(Own, changes, quorum) is not PeerReply.Changes { Keys: var page }) return false;
            var older = page
                .Where(row => !row.Accepted.IsNone && row.Accepted < reconciled)
                .Where(row => share.OwnerOf(row.Key) == cluster.Self);
            if (!await RepairAsync([.. older.Select(row => row.Key)], peer, reconciled, quorum)) return false;

            // A page that is not full reaches the last change, so no row is missed because a promise has moved it.
            if (page.Count < Limits.PageKeys) return true;
            since = page[^1].Change;
        }
    }

    private async Task<bool> RepairAsync(Key[] keys, IReplicaLink peer, Ballot reconciled, Quorum quorum)
    {
        if (await FindAsync(keys, peer, reconciled, quorum) is not { } stranded) return false;
        foreach (var chunk in stranded.Chunk(Parallel))
            if ((await Task.WhenAll(chunk.Select(maintenance.RepairAsync))).Contains(false))
                return false;

        // A repair succeeds at any majority, so this replica may not have stored it.
        return await FindAsync(stranded, peer, reconciled, quorum) is [];
    }

    /// <returns>The keys whose entry at this replica the peer rules out; null if either does not answer.</returns>
    private async Task<Key[]?> FindAsync(Key[] keys, IReplicaLink peer, Ballot reconciled, Quorum quorum)
    {
        if (keys.Length == 0) return keys;
        if (await Own.AskBallotsAsync(keys, quorum) is not { Held: var own }) return null;
        if (await peer.AskBallotsAsync(keys, quorum) is not { Held: var theirs }) return null;
        return [.. keys.Where((_, i) => new ReportedEntry(theirs[i].Accepted, reconciled).RulesOut(own[i].Accepted))];
    }

    private Task<PeerReply> AskAsync(IReplicaLink link, PeerRequest request, Quorum quorum) =>
        link.AskAsync(request with { ConfigurationEpoch = quorum.ConfigurationEpoch }, cluster);
}
