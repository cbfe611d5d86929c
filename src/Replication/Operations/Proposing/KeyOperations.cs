using OrleansKv.Consensus;
using OrleansKv.Replication.Operations.Context;
using OrleansKv.Replication.Operations.Reads;

namespace OrleansKv.Replication.Operations.Proposing;

/// <summary>
/// Changes and reads single keys at this node, whichever node owns them. A proposer stamps no times and reads no
/// other keys, so this class supplies the time, the history policy and the retry log, and deletes an expired value
/// before anything changes it.
/// </summary>
public sealed class KeyOperations(ClusterContext cluster, IProposer proposer)
{
    internal static readonly Outcome ClocksUnknown =
        new Outcome.NotApplied(
            "This node has not compared its clock with a majority of the nodes yet. If this lasts, check the other "
            + "nodes and their clocks.");

    /// <summary>Carries out a request that was routed to this node as the owner of the key.</summary>
    internal Task<Outcome> RunAsync(Key key, IForwardable request, Deadline deadline) =>
        request is Dispatch(var change, var fence)
            ? ChangeAsync(key, change, deadline, fence)
            : LookUpAsync(key, (OutcomeLookup)request, deadline);

    /// <summary>
    /// Proposes a change. Proposes it again if the proposer needs a newer retry log, a search for earlier attempts, or
    /// an expired value deleted first.
    /// </summary>
    public async Task<Outcome> ChangeAsync(
        Key key, Change change, Deadline deadline, Fence? fence = null, bool bypassesOwner = false)
    {
        // The entry records this time with the change's id, and retries are judged by it. It comes from a majority,
        // because one slow clock would make the change look older than its own first attempt (rule R60).
        if (await cluster.WaitForClocksAsync(deadline) is not { } now)
            return cluster.Refusals.MostSpecific(ClocksUnknown);
        cluster.Agreement.NoteStamp(fence?.Mark.Milliseconds ?? 0, now);
        change = change.ExpiringFrom(new(now));
        ChangeAttempt stamped = new(change) { LastSentBy = new(now), Fence = fence, BypassesOwner = bypassesOwner };

        // Without the current policy, the change could discard a value that the history must keep (rule R132).
        if (await cluster.WithPolicyAsync(key, stamped, deadline) is not { } attempt)
            return cluster.Refusals.Unanswered;

        // An unfinished restore would keep this change in place of the saved value (rule R176).
        if (!change.Options.IsRestore && cluster.Policies.Last.Restores.RefusalOfWrite(key) is { } restoring)
            return restoring;

        var usesLog = UsesLog(key, change);
        var began = cluster.StoreTime.Median.Earliest;
        Entry[] seen = []; // the entry, if any, for which the proposer found the retry log too old
        while (true)
        {
            // Even a first attempt consults the retry log: its retry may have overtaken it (rule R105).
            var needsLookup = usesLog && (attempt.Log is null || (seen is [var entry] && attempt.Log.IsBehind(entry)));
            if (needsLookup)
            {
                if (await cluster.GetRetryLogAsync([attempt.Change], seen, deadline) is not { } log)
                    return cluster.Refusals.Unanswered;
                attempt = cluster.RetryLog.LookUp(log, attempt);

                // The log had no room for this retry. If it were applied without a note, a delayed first attempt could
                // be applied as well (rule R104). It can still get the result of an earlier attempt.
                if (log.Lacks(attempt.Change))
                {
                    var known = await FindAsync(key, attempt, deadline);
                    return cluster.RetryLog.Counted(known ?? cluster.Refusals.NoRoom ?? cluster.RetryLog.Full);
                }
            }
            attempt = cluster.RetryLog.WithoutDoubtfulDate(attempt);

            // Expiry is judged by the earliest possible time, so that a fast clock ends no value early (rule R19). That
            // time does not advance with the rounds, or changes that have waited would each expire the one before.
            attempt = attempt with { ProposedAt = new(Math.Min(began, cluster.StoreTime.Median.Earliest)) };
            var proposed = await proposer.ProposeAsync(key, attempt, deadline).OffScheduler();
            var (result, chosen) = proposed;
            if (result is Outcome.NotApplied { Cause: Cause.RetryLogIsBehind })
            {
                seen = [chosen!];
                continue;
            }

            // The entry has dropped the ids that would show an earlier attempt. The retry is proposed again only if the
            // ids that the replicas have cached prove that no attempt was applied (rule R108).
            if (result is Outcome.Unknown { IsForgotten: true } && usesLog && attempt.Change.IsRetry)
            {
                // The retry log does not record the last clear yet. This attempt may have been applied before it.
                if (attempt.Log!.Epoch < chosen!.Epoch) return result;
                if (await EarlierAttempts.FindAsync(cluster, key, attempt, chosen, deadline) is { } earlier)
                    return earlier;
                attempt = attempt with { AbsentUpTo = chosen.Revision };
                continue;
            }

            // "Disk full" says that nothing was changed, which is false if an earlier attempt succeeded (rule R109).
            var mayHaveEarlierAttempt = attempt.Change.IsRetry || change.Fingerprint != 0;
            if (result is Outcome.InsufficientStorage && mayHaveEarlierAttempt)
                return await FindAsync(key, attempt, deadline) ?? result;

            // An expired value is deleted, and the change is judged again (rule R25).
            if (OverdueEntry(proposed) is { } overdue) await ExpireAsync(key, overdue, deadline);
            else if (result is not Outcome.Overdue) return result;
        }
    }

    /// <summary>Reads the chosen entry, even if locked or expired. Writes nothing if the replicas agree.</summary>
    /// <returns>Null if no majority answered in time.</returns>
    internal async Task<ProvenEntry?> ChosenAsync(Key key, Deadline deadline) =>
        await QuorumRead.RunAsync(cluster, key, deadline) ?? (await proposer.ProposeAsync(key, null, deadline)).Proven;

    /// <summary>
    /// Proposes a lock step, a trim or an expiry. If an expired value fails the command, deletes that value and
    /// proposes the command again (rule R89).
    /// </summary>
    /// <param name="step">Null: reads the chosen entry, whatever its lock and its expiry.</param>
    public async Task<Proposed> StepAsync(Key key, KeyCommand? step, Deadline deadline)
    {
        while (true)
        {
            if (step is LockStep.Take take) step = take with { ProposedAt = new(cluster.StoreTime.Median.Earliest) };
            var proposed = await proposer.ProposeAsync(key, step, deadline).OffScheduler();
            if (OverdueEntry(proposed) is { } overdue) await ExpireAsync(key, overdue, deadline);
            else if (proposed.Result is not Outcome.Overdue) return proposed;
        }
    }

    /// <summary>
    /// Runs <see cref="StepAsync"/>, and reports an exception as an unknown outcome. A transaction needs a result for
    /// every step, or it would never release its other keys.
    /// </summary>
    internal async Task<Proposed> TryStepAsync(Key key, KeyCommand? step, Deadline deadline)
    {
        try
        {
            return await StepAsync(key, step, deadline);
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            return new(new Outcome.Unknown($"A node had an unexpected error ({e.GetType().Name})."), null);
        }
    }

    /// <summary>Reads a key linearizably: from a majority, or through the proposer if the replicas disagree.</summary>
    public async Task<ReadResult> GetAsync(Key key, Deadline deadline) =>
        await ResultAsync(key, await QuorumRead.RunAsync(cluster, key, deadline), deadline)
        ?? await ReadByProposingAsync(key, deadline);

    /// <summary>Turns a chosen entry into a get's result: resolves its lock, and deletes an expired value.</summary>
    /// <returns>Null if no entry is proven chosen, or the key must be read again.</returns>
    internal async ValueTask<ReadResult?> ResultAsync(Key key, ProvenEntry? read, Deadline deadline)
    {
        if (read?.Entry is { Lock: not null } locked) read = await VisibleAsync(key, locked, deadline);
        return read is null ? null : await ResultOrExpireAsync(key, read.Entry, deadline);
    }

    /// <summary>Reads the chosen entry, which may be a tombstone, from a majority and without a disk write.</summary>
    /// <returns>Null if no majority agrees in time.</returns>
    internal Task<ProvenEntry?> TryReadEntryAsync(Key key) => QuorumRead.RunAsync(cluster, key, cluster.Clock.Deadline);

    /// <summary>Reads the chosen entry through the proposer, which works even if the replicas disagree.</summary>
    /// <returns>Null if no majority answered in time.</returns>
    internal async Task<ProvenEntry?> ReadEntryByProposingAsync(Key key)
    {
        var proposed = await proposer.ProposeAsync(key, null, cluster.Clock.Deadline);
        return proposed is { Result: Outcome.Committed, Entry: { } entry } ? new(entry) : null;
    }

    /// <summary>
    /// Reads a key through its proposer, which has a majority confirm its term, or writes the entry back unchanged.
    /// </summary>
    public async Task<ReadResult> ReadByProposingAsync(Key key, Deadline deadline)
    {
        var proposed = await proposer.ProposeAsync(key, null, deadline);
        if (proposed.Entry is { Lock: not null } locked)
        {
            var visible = await LockResolver.VisibleAsync(cluster, key, locked, deadline, async () =>
                (await proposer.ProposeAsync(key, null, deadline)).Proven);
            if (visible is null) return new ReadResult.Unavailable(Refusals.NoAnswer);
            proposed = proposed with { Entry = visible.Entry };
        }
        return proposed.Result switch
        {
            Outcome.Committed =>
                await ResultOrExpireAsync(key, proposed.Entry, deadline)
                ?? await ReadByProposingAsync(key, deadline),
            Outcome.NotApplied lost => new ReadResult.Unavailable(lost.Reason),
            _ => new ReadResult.Unavailable(Refusals.NoAnswer),
        };
    }

    /// <summary>Turns a chosen entry, whose lock is resolved, into a get's result. Deletes an expired value.</summary>
    /// <returns>
    /// Null if the value had expired, but another change was applied before it could be deleted; read the key again.
    /// </returns>
    public async ValueTask<ReadResult?> ResultOrExpireAsync(Key key, Entry? entry, Deadline deadline)
    {
        if (entry is null || !cluster.StoreTime.IsDue(entry)) return ResultOf(entry);

        // The key is absent only once its tombstone is chosen. Otherwise a slower clock could show it again (rule R25).
        return await ExpireAsync(key, entry, deadline) switch
        {
            Outcome.Committed => new ReadResult.Absent(),
            Outcome.ConditionFailed => null,
            _ => new ReadResult.Unavailable(Refusals.NoAnswer),
        };
    }

    /// <summary>Turns a chosen entry into the result of a get.</summary>
    public static ReadResult ResultOf(Entry? entry)
    {
        if (entry?.Value is not { } value) return new ReadResult.Absent();
        DateTimeOffset? expires = entry.ExpiresAt == 0
            ? null
            : DateTimeOffset.FromUnixTimeMilliseconds(entry.ExpiresAt);
        return new ReadResult.Found(value, entry.Revision, expires);
    }

    /// <summary>
    /// Whether a change must consult the retry log. Two kinds need not: a first attempt that is conditional on a
    /// revision, which cannot be applied twice, and a change to cluster metadata, which no client writes.
    /// </summary>
    private static bool UsesLog(Key key, Change change) =>
        !key.IsClusterMetadata && (change.IsRetry || change.Condition.Kind != ConditionKind.Revision);

    /// <summary>
    /// Proposes an outcome lookup. Like a change, it is rejected while this node lacks the store's time or the history
    /// policies, and its sender then asks the next owner.
    /// </summary>
    private async Task<Outcome> LookUpAsync(Key key, OutcomeLookup lookup, Deadline deadline)
    {
        if (await cluster.WaitForClocksAsync(deadline) is not { } now)
            return cluster.Refusals.MostSpecific(ClocksUnknown);
        cluster.Agreement.NoteStamp(lookup.Fence.Mark.Milliseconds, now);
        if (!key.IsClusterMetadata && await cluster.GetPoliciesAsync(deadline) is null)
            return cluster.Refusals.Unanswered;
        return (await proposer.ProposeAsync(key, lookup, deadline).OffScheduler()).Result;
    }

    /// <summary>Looks for an earlier attempt's result, for a change that cannot be applied now (rule R109).</summary>
    private async Task<Outcome?> FindAsync(Key key, ChangeAttempt attempt, Deadline deadline) =>
        await ChosenAsync(key, deadline) is { } read
            ? await EarlierAttempts.FindAsync(cluster, key, attempt, EarlierAttempts.EntryOf(read), deadline)
            : cluster.Refusals.Unanswered;

    /// <summary>
    /// The entry that rejected a command, if its value has expired and must be deleted first. Otherwise null, as when a
    /// later change in the same batch has replaced that value.
    /// </summary>
    private Entry? OverdueEntry(Proposed proposed) =>
        proposed is { Result: Outcome.Overdue or Outcome.ConditionFailed, Entry: { } entry }
        && cluster.StoreTime.IsDue(entry)
            ? entry
            : null;

    private async Task<Outcome> ExpireAsync(Key key, Entry overdue, Deadline deadline)
    {
        if (await cluster.WaitForClocksAsync(deadline) is not { } now) return ClocksUnknown;
        var stamped = new ValueExpiry(cluster.Ids.Next(), new(overdue.ExpiresAt)) { LastSentBy = new(now) };
        var expiry = await cluster.WithPolicyAsync(key, stamped, deadline);
        if (expiry is null) return cluster.Refusals.Unanswered;
        return (await proposer.ProposeAsync(key, expiry, deadline)).Result;
    }

    private Task<ProvenEntry?> VisibleAsync(Key key, Entry locked, Deadline deadline) =>
        LockResolver.VisibleAsync(cluster, key, locked, deadline, () => QuorumRead.RunAsync(cluster, key, deadline));
}
