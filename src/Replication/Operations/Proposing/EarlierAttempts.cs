using OrleansKv.Consensus;
using OrleansKv.Replication.Peers;

namespace OrleansKv.Replication.Operations;

/// <summary>
/// Finds out whether another attempt of a change was applied, from the chosen entry and from the ids that the replicas
/// have kept (rules R70, R108 and R125).
/// </summary>
internal static class EarlierAttempts
{
    /// <summary>Unlike a forgotten outcome, it is worth a retry.</summary>
    public static readonly WriteResult Unanswered =
        new WriteResult.Unknown("A replica that may know the outcome did not answer in time.");

    /// <summary>The entry of a read. Without one, the key may have had changes that were erased.</summary>
    public static Entry EntryOf(ProvenEntry read) => read.Entry ?? Entry.Unwritten(read.Epoch, baseRevision: 1);

    /// <returns>The result of that attempt, or that it is forgotten; null if none is a part of the entry.</returns>
    public static async Task<WriteResult?> FindAsync(
        ClusterContext cluster, Key key, Change change, Entry chosen, Deadline deadline)
    {
        if (chosen.Find(change.Id) is { } found)
            return !change.IsRequestOf(found) ? new WriteResult.IdempotencyMismatch()
                : found.Result ?? (WriteResult)OutcomeTable.Forgotten;
        if (cluster.DroppedIds.Find(key, change, chosen) is { } dropped) return dropped;
        if (!change.MayBeDroppedBy(chosen)) return null;
        if (change.Log is null) return OutcomeTable.Forgotten;
        var query = new IdQuery(key, change.Id, change.Fingerprint, change.FirstSentAfter, chosen.Horizon);
        var (result, horizon) = await RecallAsync(cluster, query, deadline);
        return result ?? (change.MayBeBelow(horizon) || change.MayBeCleared(chosen) ? OutcomeTable.Forgotten : null);
    }

    /// <summary>
    /// Asks the replicas in turn for the ids that the key has dropped, until none adds any: each may lack some that
    /// another one has (rule R70).
    /// </summary>
    public static async Task<Recollection> RecallAsync(ClusterContext cluster, IdQuery query, Deadline deadline)
    {
        var links = cluster.Replicas.Links.OrderBy(cluster.Replicas.Avoids).ToArray();
        var isCutShort = false;
        for (var (turn, useless) = (0, 0); useless < links.Length && !query.Horizon.Covers(query.Mark); turn++)
        {
            useless++;
            var link = links[turn % links.Length];
            var isLate = cluster.Clock.IsPast(deadline) && link.Node != cluster.Self;
            if (!isLate && !link.IsReachable && cluster.Replicas.ReachesMajority) continue;
            if (isLate
                || await link.AskAsync(new PeerRequest.Recall(query), cluster) is not PeerReply.Recalled(var answer))
            {
                isCutShort = true;
                continue;
            }
            if (answer.Result is not null) return answer;
            if (answer.Horizon.Revision < query.Horizon.Revision)
                (query, useless) = (query with { Horizon = answer.Horizon }, 1);
        }
        if (isCutShort && !query.Horizon.Covers(query.Mark)) return new(Unanswered, query.Horizon);
        return new(null, query.Horizon);
    }
}
