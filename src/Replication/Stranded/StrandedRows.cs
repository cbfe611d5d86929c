using OrleansKv.Consensus;
using OrleansKv.Replication.Keys;
using OrleansKv.Replication.Peers;
using OrleansKv.Replication.Quorums;

namespace OrleansKv.Replication.Stranded;

/// <summary>
/// Replaces the failed writes that this replica still holds from before an absence (rule R192). Once it is reconciled
/// as far as its peers, they no longer rule out its entries, and a share term lets proposers start from them.
/// </summary>
internal sealed class StrandedRows(ReplicaSet replicas, KeyMaintenance maintenance)
{
    /// <summary>The most keys that are repaired concurrently. Each may hold a value of 1 MiB.</summary>
    private const int Parallel = 16;

    private IReplicaLink Own => replicas.Links[0];

    /// <summary>
    /// Repairs each key whose entry the peer rules out. Only the rows that the peer's catch-up has not examined can be
    /// such entries, so this reads the end of the change index. The replica must be sealed, so that no more can follow.
    /// </summary>
    /// <param name="own">This replica's <see cref="ReplicaState.Reconciled"/>.</param>
    /// <returns>False if a replica did not answer, or a repair failed.</returns>
    public async Task<bool> RepairAsync(IReplicaLink peer, Ballot own, Quorum quorum)
    {
        if (await peer.AskAsync(PeerRequest.AskCopyPoint.Instance, replicas) is not PeerReply.CopyPoint point)
            return false;
        var reconciled = point.Reconciled;
        if (reconciled <= own) return true;
        var since = 0L;
        while (true)
        {
            // The position is read for each page, because it jumps once the peer has compared itself with a new disk.
            if (await AskAsync(peer, new PeerRequest.Copies([]), quorum) is not PeerReply.Copies progress) return false;
            since = Math.Max(since, progress.Examined.GetValueOrDefault(replicas.Self));
            var changes = new PeerRequest.Changes(since, Limits.PageKeys);
            if (await AskAsync(Own, changes, quorum) is not PeerReply.Changes { Keys: var page }) return false;
            var older = page.Where(row => !row.Accepted.IsNone && row.Accepted < reconciled);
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
        return true;
    }

    /// <returns>The keys whose entry at this replica the peer rules out; null if either does not answer.</returns>
    private async Task<Key[]?> FindAsync(Key[] keys, IReplicaLink peer, Ballot reconciled, Quorum quorum)
    {
        if (keys.Length == 0) return keys;
        if (await Own.AskBallotsAsync(keys, quorum) is not { Held: var own }) return null;
        if (await peer.AskBallotsAsync(keys, quorum) is not { Held: var theirs }) return null;
        return [.. keys.Where((_, i) => IsRuledOut(own[i].Accepted, theirs[i].Accepted))];

        bool IsRuledOut(Ballot mine, Ballot held) =>
            new ReportedEntry(held, reconciled).RulesOut(new(mine, Reconciled: Ballot.None));
    }

    private Task<PeerReply> AskAsync(IReplicaLink link, PeerRequest request, Quorum quorum) =>
        link.AskAsync(request with { ConfigurationEpoch = quorum.ConfigurationEpoch }, replicas);
}
