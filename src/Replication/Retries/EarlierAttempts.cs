using OrleansKv.Consensus;
using OrleansKv.Replication.Clocks;
using OrleansKv.Replication.Peers;
using OrleansKv.Replication.Quorums;
using OrleansKv.Replication.Reads;

namespace OrleansKv.Replication.Retries;

/// <summary>
/// Finds out whether another attempt of a change was applied. It checks the operation ids in the chosen entry, and then
/// the older ids that the replicas have cached (rules R70, R108 and R125).
/// </summary>
internal sealed class EarlierAttempts(ReplicaSet replicas, OperationClock clock, DroppedIds droppedIds)
{
    /// <summary>
    /// The result if a replica did not answer the search. Unlike a forgotten outcome, it is worth a retry.
    /// </summary>
    public static readonly Outcome Unanswered =
        new Outcome.Unknown("A replica that may know the outcome did not answer in time.")
        {
            Cause = Cause.SearchUnanswered,
        };

    /// <summary>
    /// Returns the entry that a read found. For an absent key, returns a placeholder whose revision indicates that
    /// earlier operation ids may have been erased.
    /// </summary>
    public static Entry EntryOf(ProvenEntry read) => read.Entry ?? Entry.Unwritten(read.Epoch, baseRevision: 1);

    /// <summary>
    /// Looks for an applied attempt of a change: in the entry, at this node, and then at the other replicas.
    /// </summary>
    /// <returns>The result of that attempt, or an unknown outcome; null if none was applied up to this entry.</returns>
    public async Task<Outcome?> FindAsync(
        Key key, ChangeAttempt attempt, Entry chosen, Deadline deadline)
    {
        var change = attempt.Change;
        if (chosen.Find(change.Id) is { } found)
            return !change.IsRequestOf(found) ? new Outcome.IdempotencyMismatch()
                : found.Result ?? Outcome.Forgotten;
        if (droppedIds.Find(key, attempt, chosen) is { } dropped) return dropped;

        // The entry has every id since the first attempt was sent, so a missing id proves that none was applied.
        if (!attempt.MayBeDroppedBy(chosen)) return null;

        // Without the retry log, the last clear's time is unknown, and a clear drops ids without a trace (rule R106).
        if (attempt.Log is null) return Outcome.Forgotten;
        var query = new IdQuery(key, change.Id, change.Fingerprint, change.FirstSentAfter, chosen.Horizon);
        var (result, horizon) = await RecallAsync(query, deadline);

        // Finding nothing is proof only if the search has reached back to the first attempt (rule R108).
        return result ?? (change.MayBeBelow(horizon) || attempt.MayBeCleared(chosen) ? Outcome.Forgotten : null);
    }

    /// <summary>
    /// Searches the replicas in turn for operation ids that were dropped from the key's entry. One replica may fill a
    /// gap in another's cache, so the search continues until none can extend it further back (rule R70).
    /// </summary>
    public async Task<Recollection> RecallAsync(IdQuery query, Deadline deadline)
    {
        var links = replicas.Links.OrderBy(replicas.Avoids).ToArray();
        var isCutShort = false;
        for (var (turn, useless) = (0, 0); useless < links.Length && !query.Horizon.Covers(query.Mark); turn++)
        {
            useless++;
            var link = links[turn % links.Length];
            var isLate = clock.IsPast(deadline) && link.Node != replicas.Self;
            if (!isLate && !link.IsReachable && replicas.ReachesMajority) continue;
            if (isLate
                || await link.AskAsync(new PeerRequest.Recall(query), replicas) is not PeerReply.Recalled(var answer))
            {
                isCutShort = true;
                continue;
            }
            if (answer.Result is not null) return answer;
            if (answer.Horizon.Revision < query.Horizon.Revision)
            {
                query = query with { Horizon = answer.Horizon };
                useless = 1;
            }
        }
        if (isCutShort && !query.Horizon.Covers(query.Mark)) return new(Unanswered, query.Horizon);
        return new(null, query.Horizon);
    }
}
