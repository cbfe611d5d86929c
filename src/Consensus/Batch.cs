namespace OrleansKv.Consensus;

/// <summary>
/// Changes of one key, applied in order, each to the result of the one before. The results are valid only once the
/// entry of the batch is chosen.
/// </summary>
internal sealed class Batch
{
    internal static readonly Outcome.NotApplied AskOwner =
        new("Another node uses the key.") { Cause = Cause.AskOwner };

    private static readonly Outcome.NotApplied LogIsBehind =
        new("The retry log has changed.") { Cause = Cause.RetryLogIsBehind };

    private static readonly Outcome.NotApplied Waits = new("The key is locked.") { Cause = Cause.Locked };

    /// <summary>
    /// The unknown outcome of a change that may have been applied, but whose record is gone. There are three causes:
    /// the entry dropped the ids that would show this proposer's own earlier accept (rule R16), or those that would
    /// show a retry's first attempt (rule R60), or the id is known but the value that the change returned was not kept
    /// (rule R18).
    /// </summary>
    private static readonly Outcome Forgotten = Outcome.Forgotten;

    private readonly List<(Proposal Proposal, Outcome Result, long Revision)> _items;

    private readonly Entry _start;
    private readonly int _remembered;

    /// <inheritdoc cref="Apply"/>
    /// <param name="size">The expected number of operations, used as the initial capacity.</param>
    internal Batch(Entry start, int remembered, int size)
    {
        Entry = start;
        _start = start;
        _remembered = remembered;
        _items = new(size);
    }

    /// <summary>
    /// The ballot counter under which the batch is proposed. A change is not applied if its fence allows only lower
    /// counters (rule R68).
    /// </summary>
    internal long Counter { get; init; }

    /// <summary>
    /// This node's cache of operation ids that no longer fit into their entries (rules R108 and R125); null if there is
    /// no cache.
    /// </summary>
    internal DroppedIds? DroppedIds { get; init; }

    /// <summary>Detects wrong stored times and clock steps. Null: the clocks are assumed never to step.</summary>
    internal IProposerClock? Clock { get; init; }

    /// <summary>The key of the batch, for lookups in <see cref="DroppedIds"/>.</summary>
    internal Key Key { get; init; }

    /// <summary>The entry after the batch; the starting entry if nothing was altered.</summary>
    public Entry Entry { get; private set; }

    public bool IsAltered { get; private set; }

    /// <summary>Whether operations were left out because the entry is locked (rule R95).</summary>
    internal bool HasWaiters { get; private set; }

    /// <summary>The lock that the oldest waiting transaction has requested; null if none is waiting.</summary>
    internal KeyLock? OldestWaiter { get; private set; }

    public IReadOnlyList<(Proposal Proposal, Outcome Result, long Revision)> Items => _items;

    /// <summary>Decides the proposals in order, beginning with the given entry.</summary>
    /// <param name="start">The adopted or last chosen entry, or <see cref="Entry.Unwritten"/>.</param>
    /// <param name="remembered">The number of ids an entry keeps; at least the number of changes in the batch.</param>
    public static Batch Apply(
        Entry start, IEnumerable<Proposal> proposals, int remembered = Limits.AppliedChanges)
    {
        var batch = new Batch(start, remembered, 0);
        foreach (var proposal in proposals) batch.Add(proposal);
        return batch;
    }

    /// <summary>Records the revision of each proposed change. Called before the accept is sent.</summary>
    public void MarkSent()
    {
        foreach (var (proposal, _, revision) in _items)
            if (revision != 0)
                proposal.Sent(revision);
    }

    /// <summary>Undoes <see cref="MarkSent"/>, once it is certain that no replica has stored the entry.</summary>
    public void MarkRefused()
    {
        foreach (var (proposal, _, revision) in _items)
            if (revision != 0)
                proposal.Refused();
    }

    /// <summary>Decides a proposal on the current entry, and adds it to the batch with its result.</summary>
    /// <returns>False if the proposal was left out, because it has to wait for a transaction lock.</returns>
    internal bool Add(Proposal proposal)
    {
        if (proposal.CountsAsChange || proposal.Command is LockStep.Take) LowerFutureTimes();
        var (result, after) = proposal.Command switch
        {
            _ when proposal.WaitsFor is { } held && held == Entry.Lock => (Waits, null),
            ChangeAttempt attempt => Decide(proposal, attempt),
            ValueExpiry expiry => Expire(proposal, expiry),
            OutcomeLookup lookup => (LookUp(lookup), null),
            TombstoneRaise raise => RaiseTombstone(raise.Floor),
            LockStep.Take take => Take(take),
            LockStep.Release release => Release(release),
            LockStep.Purge => Trim(HistoryRules.Purged(Entry)),
            HistoryTrim trim => Trim(HistoryRules.Trimmed(Entry, trim.Policy, trim.Now)),
            _ => (Unaltered, null),
        };
        if (result is Outcome.NotApplied { Cause: Cause.Locked }) return LeaveOut(proposal);
        if (after is not null)
        {
            Entry = after;
            IsAltered = true;
        }
        _items.Add((proposal, result, after?.Revision ?? 0));
        return true;
    }

    private Outcome Unaltered => new Outcome.Committed(Entry.Revision, false);

    private Outcome OutsideFence => new Outcome.Fenced(Counter, Entry.Epoch, Entry.Horizon);

    /// <summary>
    /// Corrects future timestamps that a fast clock has left in the entry, before they are used to judge a retry
    /// (rule R151).
    /// </summary>
    private void LowerFutureTimes()
    {
        if (Entry.Lock is not null || Clock?.CorrectionOf(FutureTimes.LatestOf(Entry)) is not { } now) return;
        var lowered = FutureTimes.Lowered(Entry, now, Clock.HasWatchedAllClocks);
        IsAltered |= !ReferenceEquals(lowered, Entry);
        Entry = lowered;
    }

    private bool LeaveOut(Proposal proposal)
    {
        proposal.WaitsFor = Entry.Lock;
        HasWaiters = true;
        if (proposal.Command is LockStep.Take(var wanted) && OldestWaiter?.IsOlderThan(wanted) is not true)
            OldestWaiter = wanted;
        return false;
    }

    /// <summary>
    /// Raises the revision of a tombstone to the given minimum. The tombstone keeps its operation ids, so retries are
    /// still recognized (rule R116).
    /// </summary>
    private (Outcome Result, Entry? After) RaiseTombstone(long floor)
    {
        if (Entry.Revision >= floor) return (Unaltered, null);

        // A transaction's write applies only at the revision that it locked, so raising the revision now would lose
        // that write (rule R93).
        if (Entry.Lock is not null) return (Waits, null);

        // Clients know the revision of a value, so it must not change without a write.
        if (!Entry.IsTombstone) return (Unaltered, null);
        return (Unaltered, Entry with { Revision = floor });
    }

    /// <summary>
    /// Locks the key for a transaction. The revision does not change, except that a key without an entry gets a
    /// tombstone at the next revision (rule R89).
    /// </summary>
    private (Outcome Result, Entry? After) Take(LockStep.Take take)
    {
        // A repeated request finds its own lock. Any other execution must wait, or two transactions would decide on the
        // same value.
        if (Entry.Lock is { } held) return (held.Execution == take.Lock.Execution ? Unaltered : Waits, null);

        // An expired value is deleted first, or the transaction would read it as present.
        if (Entry.IsOverdue(take.ProposedAt.Milliseconds)) return (new Outcome.Overdue(), null);
        return (Unaltered, Entry with { Lock = take.Lock, Revision = Entry.Revision + (Entry.IsUnwritten ? 1 : 0) });
    }

    /// <summary>
    /// Releases a transaction lock, and applies the transaction's write if the key still has the revision that was
    /// locked (rule R93).
    /// </summary>
    private (Outcome Result, Entry? After) Release(LockStep.Release release)
    {
        // A late or repeated release must not remove the lock of another execution.
        if (Entry.Lock?.Execution != release.Execution) return (Unaltered, null);

        // A delayed lock request can lock the key again after its release. The write must not be applied twice.
        return release.Write is { } write && write.Base == Entry.Revision
            ? (Unaltered, Written(write))
            : (Unaltered, Entry with { Lock = null });
    }

    /// <summary>
    /// Replaces the history with a shorter one, without changing the key's revision. A locked key must wait, because
    /// the transaction's write may add a value to the history (rule R135).
    /// </summary>
    private (Outcome Result, Entry? After) Trim(EntryHistory? history)
    {
        if (Entry.Lock is not null) return (Waits, null);
        return (Unaltered, ReferenceEquals(history, Entry.History) ? null : Entry with { History = history });
    }

    /// <summary>
    /// Returns the change's result if the entry has its id. Otherwise returns <c>Fenced</c>, from which the sender
    /// works out whether the change can have been applied.
    /// </summary>
    private Outcome LookUp(OutcomeLookup lookup) =>
        Entry.Find(lookup.Id) is { } found && found.IsOf(lookup.Id, lookup.Fingerprint)
            ? found.Result ?? Forgotten
            : OutsideFence;

    /// <summary>Replaces an expired value with a tombstone that keeps the expiry (rules R25 and R26).</summary>
    private (Outcome Result, Entry? After) Expire(Proposal proposal, ValueExpiry expiry)
    {
        // An earlier accept of this proposer may have been chosen, although its round was lost (rule R16).
        if (Entry.Find(expiry.Id) is { } own) return (own.Result!, null);
        if (proposal.WasSent && Entry.Since >= proposal.LowestRevision) return (Forgotten, null);
        if (Entry.Lock is not null) return (Waits, null);

        // The expiry time may come from a row that was never chosen, or the key may have been renewed since. So the
        // value is deleted only if it still has exactly the expiry that was found to have passed.
        if (Entry.IsTombstone || Entry.ExpiresAt != expiry.Overdue.Milliseconds)
            return (new Outcome.ConditionFailed(Entry.RevisionOfValue), null);
        var applied = new AppliedChange(expiry.Id, Entry.Revision + 1, false, 0, null, expiry.LastSentBy.Milliseconds);
        var tombstone = new WrittenValue(null, expiry.Overdue.Milliseconds, expiry.HistoryLoss);
        return (applied.Result!, Next(Entry, applied, tombstone, 0, expiry.Policy));
    }

    /// <summary>
    /// Decides one change, and returns its result with the new entry, if any. The order of the checks matters: the
    /// change's condition is evaluated only once it is certain that no attempt of the change was applied.
    /// </summary>
    private (Outcome Result, Entry? After) Decide(Proposal proposal, ChangeAttempt attempt)
    {
        var change = attempt.Change;

        // A retry gets the result of its first attempt, whatever has happened to the key since (rule R16). The result
        // is forgotten only if the entry had no room for the value that it returned.
        var found = Entry.Find(change.Id);
        if (found is { } same && change.IsRequestOf(same)) return (same.Result ?? Forgotten, null);

        // This proposer sent the change before, and the entry has since dropped the ids of those revisions. The change
        // may have been applied, so applying it now could do it twice (rule R16).
        if (proposal.WasSent && Entry.Since >= proposal.LowestRevision) return (Forgotten, null);

        // Outside the fence, the sender may have declared this dispatch not applied, and sent another (rule R68).
        if (attempt.Fence?.Admits(Counter, Entry.Epoch) is false) return (OutsideFence, null);

        // The id belongs to a different request. Applying both would leave a retry with two results to choose from.
        if (found is not null) return (new Outcome.IdempotencyMismatch(), null);

        // A busy key soon drops an id from its entry, but this node may still remember the result (rule R125).
        if (Dropped(attempt) is { } earlier) return (earlier, null);

        // The lock may stand for a committed write that the entry does not show yet. So even a change whose condition
        // fails must wait (rule R95), and it waits at the owner, where the release arrives (rule R110).
        if (Entry.Lock is not null) return (attempt.BypassesOwner ? AskOwner : Waits, null);

        // The entry reflects a retry or a clear that is newer than the retry log in which this change was looked up.
        // The change could be the delayed first attempt of that retry, so it must be looked up again (rules R105 and
        // R106).
        if (attempt.Log?.IsBehind(Entry) is true) return (LogIsBehind, null);

        // The clocks may have jumped while the retry waited here, so its node must recheck when the first attempt was
        // sent (rule R148).
        if (Clock?.MayBeMisdated(change) is true) return (LogIsBehind, null);

        // The entry has lost ids that are newer than this retry's first attempt, so a missing id proves nothing.
        // Without other proof, applying the retry could apply the change twice (rules R60 and R108).
        if (attempt.MayBeDroppedBy(Entry) && !IsRuledOut(attempt)) return (Forgotten, null);

        // An expired value is absent, and its expiry needs a revision of its own, or watchers would miss it. The caller
        // deletes the value and proposes again (rule R19). The result must say so, because the caller sees only the
        // batch's final entry, which may no longer hold that value (rule R25).
        if (attempt.FindsOverdue(Entry)) return (new Outcome.Overdue(), null);

        // No attempt was applied. Only now may the condition be checked: an earlier attempt could have made it fail.
        if (!change.Condition.Holds(Entry)) return (new Outcome.ConditionFailed(Entry.RevisionOfValue), null);
        var update = ChangeRules.Apply(change, Entry);
        return update.Refusal is { } refusal ? (refusal, null) : Write(attempt, update);
    }

    /// <summary>
    /// Finds the result of an earlier attempt whose id was dropped from the entry, before or during this batch
    /// (rule R125). Null if no result is found, which does not prove that no attempt was applied.
    /// </summary>
    private Outcome? Dropped(ChangeAttempt attempt)
    {
        var change = attempt.Change;
        if (!change.Id.IsFromClient) return null;
        return Entry.Since > _start.Since && _start.Find(change.Id) is { } lately && change.IsRequestOf(lately)
            ? lately.Result ?? Forgotten
            : DroppedIds?.Find(Key, attempt, _start);
    }

    /// <summary>
    /// Whether it is certain that no other attempt was applied, although the entry's ids do not reach back far enough
    /// to show it (rule R108). A busy key keeps changing while the replicas are searched for the id, so this method
    /// checks the revisions written since that search.
    /// </summary>
    private bool IsRuledOut(ChangeAttempt attempt)
    {
        var change = attempt.Change;

        // An applied attempt would have replaced this revision, and no revision is current twice.
        if (change.Condition.Kind == ConditionKind.Revision && change.Condition.Holds(Entry)) return true;

        // The replicas have not been asked yet, or a clear may have removed the id without a trace.
        if (attempt.AbsentUpTo == 0 || attempt.MayBeCleared(Entry)) return false;

        // The checks below cover the revisions before this batch. They miss an id that the batch itself has dropped.
        if (Entry.Since > _start.Revision || _start.Find(change.Id) is not null) return false;

        // Every revision above those that were searched must be covered: by the entry, or by this node's dropped ids.
        if (_start.Since <= attempt.AbsentUpTo) return true;
        var query = new IdQuery(Key, change.Id, change.Fingerprint, change.FirstSentAfter, _start.Horizon);
        return DroppedIds?.Recall(query, attempt.AbsentUpTo) is (null, var horizon)
            && horizon.Revision <= attempt.AbsentUpTo;
    }

    private (Outcome Result, Entry? After) Write(ChangeAttempt attempt, Update update)
    {
        var change = attempt.Change;
        var saved = HistoryRules.Restored(Entry, change.Options.SavedHistory.Span, attempt.Policy);
        // A deleted key is restored only for its history.
        if (saved is null && update.Value is null && !change.Options.SavedHistory.IsEmpty)
            return (new Outcome.ConditionFailed(null), null);
        var revision = Entry.Revision + 1;

        // After a lost response, the sender searches for this id only back to the time in its fence. It would miss an
        // id that was recorded with an earlier time (rule R68).
        var time = Math.Max(attempt.LastSentBy.Milliseconds, attempt.Fence?.Mark.Milliseconds ?? 0);
        var applied = new AppliedChange(change.Id, revision, Entry.IsTombstone, change.Fingerprint, update.Number, time)
        {
            ReturnedValue = update.Returned is not null,
            Value = update.Returned,
        };
        var written = new WrittenValue(update.Value, update.Expiry.Milliseconds, attempt.HistoryLoss);
        var after = Next(Entry, applied, written, attempt.NotedBy(), attempt.Policy);
        if (saved is null)
            return (applied.Result!, change.Options.IsRestore ? HistoryRules.WithUnknownPast(after) : after);
        var room = Entry.MaxBytes - (after with { History = null }).Bytes;
        var restored = HistoryRules.Within(saved.RestoredAt(revision), saved.Rule.Count, room);
        return (applied.Result!, after with { History = restored });
    }

    /// <summary>
    /// Returns the unlocked entry that results from applying a committed transaction's write to this key. If several
    /// transactions of one group commit wrote the key, each gets its own revision, in order (rule R113).
    /// </summary>
    private Entry Written(LockedWrite write)
    {
        var entry = Entry;
        var index = 0;
        foreach (var earlier in write.Before)
            entry = Next(entry, earlier, write.ValuesBefore.ElementAtOrDefault(index++), 0, write.Policy);
        return Next(entry, write.Change, write.Written, write.LogRevision, write.Policy);
    }

    /// <summary>
    /// Builds the entry that follows one change: the new value, revision and history, with the change's id recorded.
    /// The new entry is unlocked.
    /// </summary>
    private Entry Next(Entry before, AppliedChange applied, WrittenValue written, long logRevision, HistoryRule? policy)
    {
        var (value, expiresAt, drops) = written;
        var (kept, horizon) = Remember(before, applied);
        kept = kept.Within(Entry.MaxBytes - (value?.Bytes.Length ?? 0));
        return new(Entry.Epoch, applied.Revision, value, expiresAt, horizon.Revision, kept)
        {
            SinceTime = horizon.Time.Milliseconds,
            LogRevision = Math.Max(before.LogRevision, logRevision),
            History = HistoryRules.Next(
                before, applied, policy, drops, Entry.MaxBytes - (value?.Bytes.Length ?? 0) - kept.Bytes, Clock),
        };
    }

    /// <summary>
    /// Adds a change to the entry's recent changes, and drops the oldest if the list is full. The returned horizon,
    /// which says how far back the list reaches, then rises to the dropped change's revision (rule R15) and time
    /// (rule R60).
    /// </summary>
    private (AppliedChanges Kept, IdHorizon Horizon) Remember(Entry before, AppliedChange applied)
    {
        if (before.Applied.Count < _remembered) return (before.Applied.Add(applied), before.Horizon);
        var kept = before.Applied.Replace(applied, out var pushedOut);
        // If a dropped id has no known time, the time of the new change is an upper bound for it.
        var dropped = pushedOut.SentBy is 0 or long.MaxValue ? applied.SentBy : pushedOut.SentBy;
        var sinceTime = before.SinceTime == long.MaxValue ? applied.SentBy : before.SinceTime;
        return (kept, new(Math.Max(before.Since, pushedOut.Revision), new(Math.Max(sinceTime, dropped))));
    }
}
