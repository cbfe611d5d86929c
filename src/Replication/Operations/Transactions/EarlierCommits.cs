using OrleansKv.Consensus;
using OrleansKv.Replication.Operations.Context;
using OrleansKv.Replication.Operations.Proposing;

namespace OrleansKv.Replication.Operations.Transactions;

/// <summary>Finds out whether another request with the id of a transaction has committed (rule R102).</summary>
internal static class EarlierCommits
{
    /// <summary>Looks for an earlier attempt of a transaction in the entries that it has locked or read.</summary>
    /// <param name="stamp">The transaction's operation id and timestamps.</param>
    /// <param name="states">The entries' states. This method sets their <see cref="KeyState.MayHaveLost"/>.</param>
    /// <returns>
    /// A result if the transaction must not run, otherwise null; and the id and timestamps as updated from the retry
    /// log.
    /// </returns>
    public static async ValueTask<(Outcome? Earlier, ChangeAttempt Stamp)> FindAsync(
        ClusterContext cluster, TransactionPlan plan, ChangeAttempt stamp, Entry[] entries, KeyState[] states,
        Deadline deadline)
    {
        if (!plan.MayBeRetried) return (null, stamp);
        if (plan.ReceiptIndex is { } at && TransactionRules.AnswerIn(entries[at], stamp.Change) is { } answer)
            return (answer, stamp);
        if (await cluster.GetRetryLogAsync([], entries, deadline) is not { } log)
            return (cluster.Refusals.Unanswered, stamp);
        stamp = cluster.RetryLog.LookUp(log, stamp);
        if (plan.IsOneChange) return (await FindChangeAsync(cluster, plan, stamp, entries, deadline), stamp);
        ChangeAttempt[] requests = [.. plan.Requests.Select(one => cluster.RetryLog.LookUp(log, new(one.Change)))];
        TransactionRules.MarkLosses(requests, entries, states);
        var earlier = TransactionRules.Earlier(plan, stamp, entries);
        var isDropped = earlier is null && stamp.Change.Fingerprint != 0
            && plan.MayWrite.Any(index => cluster.DroppedIds.Find(plan.Keys[index], stamp, entries[index]) is not null);
        if (earlier is not Outcome.Unknown && !isDropped) return (earlier, stamp);
        var recalled = await Task.WhenAll(plan.MayWrite.Select(async index => KeyValuePair.Create(
            index, await EarlierAttempts.FindAsync(cluster, plan.Keys[index], stamp, entries[index], deadline))));
        earlier = TransactionRules.Earlier(plan, stamp, entries, recalled.ToDictionary());
        // The id was found among a key's dropped ids, so an attempt was applied. Other keys cannot rule that out,
        // because the client may have understated the retry's age (rule R125).
        if (isDropped) earlier ??= Outcome.Forgotten;
        var isOpen = earlier is Outcome.Unknown && recalled.Any(key => key.Value?.Cause == Cause.SearchUnanswered);
        return (isOpen ? EarlierAttempts.Unanswered : earlier, stamp);
    }

    /// <summary>
    /// Looks for an earlier attempt of a single-key change whose receipt key has no answer. That attempt may have been
    /// applied without a receipt, so the key itself is searched (rule R181).
    /// </summary>
    private static async Task<Outcome?> FindChangeAsync(
        ClusterContext cluster, TransactionPlan plan, ChangeAttempt stamp, Entry[] entries, Deadline deadline)
    {
        var change = stamp.Change;

        // An applied attempt would have replaced this revision, and no revision is current twice.
        var isAtRevision = change.Condition.Kind == ConditionKind.Revision && change.Condition.Holds(entries[0]);
        if (isAtRevision || plan.IsRuledOut?.Invoke(index => !stamp.MayBeDroppedBy(entries[index])) is true)
            stamp = stamp with { Change = change with { FirstSentAfter = UnixTime.None } };
        var found = await EarlierAttempts.FindAsync(cluster, plan.Keys[0], stamp, entries[0], deadline);
        if (found is Outcome.Committed || entries[plan.ReceiptIndex!.Value].Find(change.Id) is null) return found;

        // The change was applied, but a full disk or a large value kept its answer out of the receipt.
        if (change.Operation.Returns != Returns.Nothing) return Outcome.Forgotten;
        return new Outcome.Committed(0, false) { Cause = Cause.AnswerLost };
    }
}
