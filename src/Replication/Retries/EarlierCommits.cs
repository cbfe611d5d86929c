using OrleansKv.Consensus;
using OrleansKv.Replication.Clocks;
using OrleansKv.Replication.Quorums;

namespace OrleansKv.Replication.Retries;

/// <summary>Finds out whether another request with the id of a transaction has committed (rule R102).</summary>
internal sealed class EarlierCommits(
    Refusals refusals, RetryDates retryDates, RetryLogRounds logRounds, DroppedIds droppedIds,
    EarlierAttempts earlierAttempts)
{
    /// <summary>Looks for an earlier attempt of a transaction in the entries that it has locked or read.</summary>
    /// <param name="stamp">The transaction's operation id and timestamps.</param>
    /// <param name="states">The entries' states. This method sets their <see cref="KeyState.MayHaveLost"/>.</param>
    /// <returns>
    /// A result if the transaction must not run, otherwise null; and the id and timestamps as updated from the retry
    /// log.
    /// </returns>
    public async ValueTask<(Outcome? Earlier, ChangeAttempt Stamp)> FindAsync(
        TransactionPlan plan, ChangeAttempt stamp, Entry[] entries, KeyState[] states,
        Deadline deadline)
    {
        if (!plan.MayBeRetried) return (null, stamp);
        if (plan.ReceiptIndex is { } at && AnswerIn(entries[at], stamp.Change) is { } answer)
            return (answer, stamp);
        if (await logRounds.GetAsync([], entries, deadline) is not { } log)
            return (refusals.Unanswered, stamp);
        stamp = retryDates.LookUp(log, stamp);
        if (plan.IsOneChange) return (await FindChangeAsync(plan, stamp, entries, deadline), stamp);
        ChangeAttempt[] requests = [.. plan.Requests.Select(one => retryDates.LookUp(log, new(one.Change)))];
        MarkLosses(requests, entries, states);
        var earlier = Earlier(plan, stamp, entries);
        var isDropped = earlier is null && stamp.Change.Fingerprint != 0
            && plan.MayWrite.Any(index => droppedIds.Find(plan.Keys[index], stamp, entries[index]) is not null);
        if (earlier is not Outcome.Unknown && !isDropped) return (earlier, stamp);
        var recalled = await Task.WhenAll(plan.MayWrite.Select(async index => KeyValuePair.Create(
            index, await earlierAttempts.FindAsync(plan.Keys[index], stamp, entries[index], deadline))));
        earlier = Earlier(plan, stamp, entries, recalled.ToDictionary());
        // The id was found among a key's dropped ids, so an attempt was applied. Other keys cannot rule that out,
        // because the client may have understated the retry's age (rule R125).
        if (isDropped) earlier ??= Outcome.Forgotten;
        var isOpen = earlier is Outcome.Unknown && recalled.Any(key => key.Value?.Cause == Cause.SearchUnanswered);
        return (isOpen ? EarlierAttempts.Unanswered : earlier, stamp);
    }

    /// <summary>Looks for an earlier request with the same id, under the locks (rule R102).</summary>
    /// <param name="recalled">
    /// For each key that the transaction may write, the result of searching its dropped operation ids (rule R108).
    /// </param>
    /// <returns>Null if it is certain that no earlier request has committed.</returns>
    public static Outcome? Earlier(
        TransactionPlan plan, ChangeAttempt stamp, Entry[] entries, Dictionary<int, Outcome?>? recalled = null)
    {
        if (stamp.Change.Fingerprint == 0) return null;
        var found = plan.MayWrite.Select(i => entries[i].Find(stamp.Change.Id)).OfType<AppliedChange>().ToList();
        if (found.Any(applied => !stamp.Change.IsRequestOf(applied))) return new Outcome.IdempotencyMismatch();
        var kept = recalled?.Values.Select(result => (result as Outcome.Committed)?.Value)
            ?? found.Select(applied => applied.Value);
        if (kept.OfType<Value>().ToList() is [_, ..] receipts)
            return plan.JoinReceipts(receipts) is { } receipt
                ? new Outcome.Committed(0, false) { Value = receipt }
                : Outcome.Forgotten;

        // If the id was found without its stored result, or the keys may have dropped the id, running the transaction
        // again could commit it twice.
        return found.Count == 0 && (plan.IsRuledOut?.Invoke(IsUntouched) ?? plan.MayWrite.All(IsUntouched))
            ? null
            : Outcome.Forgotten;

        bool IsUntouched(int index) =>
            recalled is null ? !stamp.MayBeDroppedBy(entries[index]) : recalled[index] is null;
    }

    /// <summary>Looks for an earlier attempt of a request in the entry of its receipt key (rule R180).</summary>
    /// <returns>Committed with the stored answer as its value, or a mismatch; null if no answer is stored.</returns>
    public static Outcome? AnswerIn(Entry receipt, Change request) =>
        (receipt.Find(RejectionId(request)) ?? receipt.Find(request.Id)) switch
        {
            { } other when other.Fingerprint != request.Fingerprint => new Outcome.IdempotencyMismatch(),
            { Value: { } answer } => new Outcome.Committed(0, false) { Value = answer },
            _ => null,
        };

    /// <summary>
    /// The id under which a receipt key records a request that changed nothing. It includes the fingerprint, so a
    /// corrected request may use the same idempotency key.
    /// </summary>
    public static OperationId RejectionId(Change request) =>
        request.Id with { Low = request.Id.Low ^ request.Fingerprint };

    /// <summary>
    /// Records in each key's <see cref="KeyState.MayHaveLost"/> the retries whose earlier attempts the key may no
    /// longer remember.
    /// </summary>
    private static void MarkLosses(IReadOnlyList<ChangeAttempt> requests, Entry[] entries, KeyState[] states)
    {
        if (!requests.Any(request => request.Change.IsRetry)) return;
        foreach (var (i, entry) in entries.Index())
            states[i] = states[i] with
            {
                MayHaveLost = [.. requests.Where(one => one.MayBeDroppedBy(entry)).Select(lost => lost.Change.Id)],
            };
    }

    /// <summary>
    /// Looks for an earlier attempt of a single-key change whose receipt key has no answer. That attempt may have been
    /// applied without a receipt, so the key itself is searched (rule R181).
    /// </summary>
    private async Task<Outcome?> FindChangeAsync(
        TransactionPlan plan, ChangeAttempt stamp, Entry[] entries, Deadline deadline)
    {
        var change = stamp.Change;

        // An applied attempt would have replaced this revision, and no revision is current twice.
        var isAtRevision = change.Condition.Kind == ConditionKind.Revision && change.Condition.Holds(entries[0]);
        if (isAtRevision || plan.IsRuledOut?.Invoke(index => !stamp.MayBeDroppedBy(entries[index])) is true)
            stamp = stamp with { Change = change with { FirstSentAfter = UnixTime.None } };
        var found = await earlierAttempts.FindAsync(plan.Keys[0], stamp, entries[0], deadline);
        if (found is Outcome.Committed || entries[plan.ReceiptIndex!.Value].Find(change.Id) is null) return found;

        // The change was applied, but a full disk or a large value kept its answer out of the receipt.
        if (change.Operation.Returns != Returns.Nothing) return Outcome.Forgotten;
        return new Outcome.Committed(0, false) { Cause = Cause.AnswerLost };
    }
}
