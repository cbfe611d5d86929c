using OrleansKv.Consensus;
using OrleansKv.Replication.Clocks;
using OrleansKv.Replication.Proposing;
using OrleansKv.Replication.Quorums;
using OrleansKv.Replication.Reads;

namespace OrleansKv.Replication.Retries;

/// <summary>
/// Makes sure that a change or transaction is applied at most once, however often its client sends it. The folder's
/// README.md follows a retry through these steps.
/// </summary>
/// <remarks>
/// A key's entry has the ids of its last changes, so <c>Batch.Decide</c> recognizes most retries alone. This class
/// covers the rest: a first attempt that arrives after its retry, and an id that the entry has dropped. A request
/// that may be repeated without an age goes through <see cref="Receipts"/> as well.
/// </remarks>
/// <param name="proposer">Reads a key on which the replicas disagree.</param>
internal sealed class RetryGuard(
    Refusals refusals, QuorumReader quorumReader, RetryDates retryDates, RetryLogCopy retryLog,
    RetryLogRounds logRounds, EarlierAttempts earlierAttempts, IProposer proposer)
{
    /// <summary>
    /// Records the retries among the changes in the retry log before they are applied, so that a delayed first attempt
    /// is recognized (rule R104).
    /// </summary>
    /// <param name="route">The way to the owner of the log's key, so that nodes do not compete for it (R124).</param>
    /// <returns>The log, which lacks the retries that found no room; null if no majority answered in time.</returns>
    public ValueTask<RetryLog?> NoteAsync(ReadOnlySpan<Change> changes, ChangeRoute route, Deadline deadline) =>
        logRounds.GetAsync(changes, [], deadline, route);

    /// <summary>Records the retries among the requests of a transaction, which must not run otherwise.</summary>
    /// <returns>Why that failed; null if it succeeded.</returns>
    public async ValueTask<Outcome?> NoteTransactionAsync(TransactionPlan plan, ChangeRoute route, Deadline deadline)
    {
        Change[] requests = [plan.Identity, .. plan.Requests.Select(one => one.Change)];

        // Refresh the cached retry log before locking the keys, so that other operations do not wait for that read.
        if (!requests.Any(request => request.IsRetry))
            return await logRounds.GetAsync([], [], deadline) is null ? refusals.Unanswered : null;
        if (refusals.NoRoom is { } noRoom) return noRoom;
        if (await NoteAsync(requests, route, deadline) is not { } log) return refusals.Unanswered;
        return requests.Any(log.Lacks) ? refusals.NoRoom ?? retryLog.Full : null;
    }

    /// <inheritdoc cref="RetryLogCopy.Counted"/>
    public Outcome Counted(Outcome result) => retryLog.Counted(result);

    /// <summary>
    /// Whether the retry log lists this change. The owner may then have treated it as a retry, although this node
    /// received it as a first attempt (rule R105). Also true if the log cannot be read in time.
    /// </summary>
    public async Task<bool> MayBeNotedAsync(Change change, Deadline deadline) =>
        await logRounds.ReadAsync(deadline) is not { } log || !log.FirstSentAfter(change).IsNone;

    /// <summary>
    /// Checks a change before it is proposed. Even a first attempt consults the retry log, because its retry may have
    /// overtaken it (rule R105). A retry that the log still lacks is recorded there first.
    /// </summary>
    public ValueTask<Verdict> CheckAsync(Key key, ChangeAttempt attempt, Deadline deadline) =>
        UsesLog(key, attempt.Change) ? LookUpAsync(key, attempt, [], deadline) : new(Propose(attempt));

    /// <summary>Decides whether the outcome of a proposal is final, or the change must be proposed again.</summary>
    public async ValueTask<Verdict> ReviewAsync(Key key, ChangeAttempt attempt, Proposed proposed, Deadline deadline)
    {
        var (result, chosen) = proposed;
        if (result.Cause == Cause.RetryLogIsBehind)
            return attempt.Log?.IsBehind(chosen!) is true
                ? await LookUpAsync(key, attempt, [chosen!], deadline)
                : Propose(attempt);

        // The entry has dropped the ids that would show an earlier attempt. The retry is proposed again only if the ids
        // that the replicas have cached prove that no attempt was applied (rule R108).
        if (result.Cause == Cause.Forgotten && attempt is { Log: { } log, Change.IsRetry: true })
        {
            // The retry log does not record the last clear yet. This attempt may have been applied before it.
            if (log.Epoch < chosen!.Epoch) return new(attempt, result);
            if (await earlierAttempts.FindAsync(key, attempt, chosen, deadline) is { } earlier)
                return new(attempt, earlier);
            return Propose(attempt with { AbsentUpTo = chosen.Revision });
        }

        // "Disk full" says that nothing was changed, which is false if an earlier attempt succeeded (rule R109).
        var mayHaveEarlierAttempt = attempt.Change.IsRetry || attempt.Change.Fingerprint != 0;
        if (result is Outcome.InsufficientStorage && mayHaveEarlierAttempt)
            return new(attempt, await FindAsync(key, attempt, deadline) ?? result);
        return new(attempt, result);
    }

    /// <summary>
    /// Whether a change must consult the retry log. Two kinds need not: a first attempt that is conditional on a
    /// revision, which cannot be applied twice, and a change to cluster metadata, which no client writes.
    /// </summary>
    private static bool UsesLog(Key key, Change change) =>
        !key.IsClusterMetadata && (change.IsRetry || change.Condition.Kind != ConditionKind.Revision);

    /// <summary>Looks the change up in a version of the retry log that is as new as the entries require.</summary>
    private async ValueTask<Verdict> LookUpAsync(Key key, ChangeAttempt attempt, Entry[] seen, Deadline deadline)
    {
        if (await logRounds.GetAsync([attempt.Change], seen, deadline) is not { } log)
            return new(attempt, refusals.Unanswered);
        attempt = retryDates.LookUp(log, attempt);

        // The log had no room for this retry. If it were applied without a note, a delayed first attempt could be
        // applied as well (rule R104). It can still get the result of an earlier attempt.
        if (log.Lacks(attempt.Change))
        {
            var known = await FindAsync(key, attempt, deadline);
            return new(attempt, Counted(known ?? refusals.NoRoom ?? retryLog.Full));
        }
        return Propose(attempt);
    }

    /// <summary>Looks for an earlier attempt's result, for a change that cannot be applied now (rule R109).</summary>
    private async Task<Outcome?> FindAsync(Key key, ChangeAttempt attempt, Deadline deadline)
    {
        var read = await quorumReader.ReadAsync(key, deadline)
            ?? (await proposer.ProposeAsync(key, null, deadline)).Proven;
        return read is null
            ? refusals.Unanswered
            : await earlierAttempts.FindAsync(key, attempt, EarlierAttempts.EntryOf(read), deadline);
    }

    private Verdict Propose(ChangeAttempt attempt) => new(retryDates.WithoutDoubtfulDate(attempt), null);

    /// <summary>What to do with a change.</summary>
    /// <param name="Attempt">The attempt, with what is known about earlier ones.</param>
    /// <param name="Final">The outcome for the client; null if the attempt is to be proposed.</param>
    public readonly record struct Verdict(ChangeAttempt Attempt, Outcome? Final);
}
