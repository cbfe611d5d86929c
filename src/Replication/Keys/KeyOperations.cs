using OrleansKv.Consensus;
using OrleansKv.Replication.Clocks;
using OrleansKv.Replication.Policies;
using OrleansKv.Replication.Proposing;
using OrleansKv.Replication.Quorums;
using OrleansKv.Replication.Reads;
using OrleansKv.Replication.Retries;

namespace OrleansKv.Replication.Keys;

/// <summary>
/// Changes and reads single keys at this node, whichever node owns them. A proposer stamps no times and reads no
/// other keys, so this class supplies the time and the history policy, lets <see cref="RetryGuard"/> check for
/// retries, and deletes an expired value before anything changes it.
/// </summary>
internal sealed class KeyOperations(
    OperationClock clock, StoreTime storeTime, ClockWait clockWait, ClockAgreement agreement, Refusals refusals,
    OperationIdAllocator ids, QuorumReader quorumReader, LockResolver locks, PolicyReader policyReader,
    IProposer proposer, RetryGuard retries)
{
    /// <summary>Carries out a request that was routed to this node as the owner of the key.</summary>
    internal Task<Outcome> RunAsync(Key key, IForwardable request, Deadline deadline) =>
        request is Dispatch(var change, var fence)
            ? ChangeAsync(key, change, deadline, fence)
            : LookUpAsync(key, (OutcomeLookup)request, deadline);

    /// <summary>
    /// Proposes a change. Proposes it again if <see cref="RetryGuard"/> says so, or after deleting a value that has
    /// expired.
    /// </summary>
    public async Task<Outcome> ChangeAsync(
        Key key, Change change, Deadline deadline, Fence? fence = null, bool bypassesOwner = false)
    {
        var (attempt, result) = await PrepareAsync(key, change, deadline, fence, bypassesOwner);
        var began = attempt.ProposedAt.Milliseconds;
        while (result is null)
        {
            // Expiry is judged by the earliest possible time, so that a fast clock ends no value early (rule R19). That
            // time does not advance with the rounds, or changes that have waited would each expire the one before.
            attempt = attempt with { ProposedAt = new(Math.Min(began, storeTime.Median.Earliest)) };
            var proposed = await proposer.ProposeAsync(key, attempt, deadline).OffScheduler();

            // An expired value is deleted, and the change is judged again (rule R25).
            if (OverdueEntry(proposed) is { } overdue) await ExpireAsync(key, overdue, deadline);
            else if (proposed.Result is not Outcome.Overdue)
                (attempt, result) = await retries.ReviewAsync(key, attempt, proposed, deadline);
        }
        return result;
    }

    /// <summary>Adds the time and the history policy to a change, and has <see cref="RetryGuard"/> check it.</summary>
    internal async ValueTask<RetryGuard.Verdict> PrepareAsync(
        Key key, Change change, Deadline deadline, Fence? fence, bool bypassesOwner = false)
    {
        // The entry records this time with the change's id, and retries are judged by it. It comes from a majority,
        // because one slow clock would make the change look older than its own first attempt (rule R60).
        if (await clockWait.UntilKnownAsync(deadline) is not { } now)
            return new(new(change), refusals.MostSpecific(Refusals.ClocksUnknown));
        agreement.NoteStamp(fence?.Mark.Milliseconds ?? 0, now);
        change = change.ExpiringFrom(new(now));
        ChangeAttempt stamped = new(change) { LastSentBy = new(now), Fence = fence, BypassesOwner = bypassesOwner };

        // Without the current policy, the change could discard a value that the history must keep (rule R132).
        if (await policyReader.WithPolicyAsync(key, stamped, deadline) is not { } attempt)
            return new(stamped, refusals.Unanswered);

        // An unfinished restore would keep this change in place of the saved value (rule R176).
        if (!change.Options.IsRestore && policyReader.Last.Restores.RefusalOfWrite(key) is { } restoring)
            return new(attempt, restoring);
        return await retries.CheckAsync(key, attempt with { ProposedAt = new(storeTime.Median.Earliest) }, deadline);
    }

    /// <summary>
    /// Proposes a lock step, a trim or an expiry. If an expired value fails the command, deletes that value and
    /// proposes the command again (rule R89).
    /// </summary>
    /// <param name="step">Null: reads the chosen entry, whatever its lock and its expiry.</param>
    public async Task<Proposed> StepAsync(Key key, KeyCommand? step, Deadline deadline)
    {
        while (true)
        {
            if (step is LockStep.Take take) step = take with { ProposedAt = new(storeTime.Median.Earliest) };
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
        await ResultAsync(key, await quorumReader.ReadAsync(key, deadline), deadline)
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
    internal Task<ProvenEntry?> TryReadEntryAsync(Key key) => quorumReader.ReadAsync(key, clock.Deadline);

    /// <summary>Reads the chosen entry through the proposer, which works even if the replicas disagree.</summary>
    /// <returns>Null if no majority answered in time.</returns>
    internal async Task<ProvenEntry?> ReadEntryByProposingAsync(Key key)
    {
        var proposed = await proposer.ProposeAsync(key, null, clock.Deadline);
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
            var visible = await locks.VisibleAsync(key, locked, deadline, async () =>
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
        if (entry is null || !storeTime.IsDue(entry)) return ResultOf(entry);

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
    /// Proposes an outcome lookup. Like a change, it is rejected while this node lacks the store's time or the history
    /// policies, and its sender then asks the next owner.
    /// </summary>
    private async Task<Outcome> LookUpAsync(Key key, OutcomeLookup lookup, Deadline deadline)
    {
        if (await clockWait.UntilKnownAsync(deadline) is not { } now)
            return refusals.MostSpecific(Refusals.ClocksUnknown);
        agreement.NoteStamp(lookup.Fence.Mark.Milliseconds, now);
        if (!key.IsClusterMetadata && await policyReader.GetAsync(deadline) is null)
            return refusals.Unanswered;
        return (await proposer.ProposeAsync(key, lookup, deadline).OffScheduler()).Result;
    }

    /// <summary>
    /// The entry that rejected a command, if its value has expired and must be deleted first. Otherwise null, as when a
    /// later change in the same batch has replaced that value.
    /// </summary>
    private Entry? OverdueEntry(Proposed proposed) =>
        proposed is { Result: Outcome.Overdue or Outcome.ConditionFailed, Entry: { } entry }
        && storeTime.IsDue(entry)
            ? entry
            : null;

    private async Task<Outcome> ExpireAsync(Key key, Entry overdue, Deadline deadline)
    {
        if (await clockWait.UntilKnownAsync(deadline) is not { } now) return Refusals.ClocksUnknown;
        var stamped = new ValueExpiry(ids.Next(), new(overdue.ExpiresAt)) { LastSentBy = new(now) };
        var expiry = await policyReader.WithPolicyAsync(key, stamped, deadline);
        if (expiry is null) return refusals.Unanswered;
        return (await proposer.ProposeAsync(key, expiry, deadline)).Result;
    }

    private Task<ProvenEntry?> VisibleAsync(Key key, Entry locked, Deadline deadline) =>
        locks.VisibleAsync(key, locked, deadline, () => quorumReader.ReadAsync(key, deadline));
}
