namespace OrleansKv.Consensus;

/// <summary>
/// Changes of one key, applied in order, each to the result of the one before. The results are valid only once the
/// entry of the batch is chosen.
/// </summary>
public sealed class Batch
{
    /// <summary>
    /// The most that an entry holds in its value, its last changes and its history: one longest value, with room for
    /// the ids. So earlier values never make a message or a record much longer (rules R18 and R130).
    /// </summary>
    internal const int EntryBytes = Limits.ValueBytes + 2048;

    internal static readonly WriteResult.NotApplied AskOwner =
        new("Another node uses the key.") { Cause = Cause.AskOwner };

    private static readonly WriteResult.NotApplied LogIsBehind =
        new("The retry log has changed.") { Cause = Cause.RetryLogIsBehind };

    private static readonly WriteResult.NotApplied Waits = new("The key is locked.") { Cause = Cause.Locked };

    private static readonly WriteResult Forgotten = OutcomeTable.Forgotten;

    private readonly List<(Proposal Proposal, WriteResult Result, long Revision)> _items;

    private readonly Entry _start;
    private readonly int _remembered;

    /// <inheritdoc cref="Apply"/>
    /// <param name="size">About how many operations will be added.</param>
    internal Batch(Entry start, int remembered, int size)
    {
        (Entry, _start, _remembered) = (start, start, remembered);
        _items = new(size);
    }

    /// <summary>The counter of the term under which the batch is proposed: a fence may exclude it (rule R68).</summary>
    internal long Counter { get; init; }

    /// <summary>The ids that this node has seen the key drop (rules R108 and R125); null: none.</summary>
    internal DroppedIds? DroppedIds { get; init; }

    /// <summary>Null: the time of the store is taken never to step.</summary>
    internal IProposerClock? Clock { get; init; }

    /// <summary>Only needed with <see cref="DroppedIds"/>.</summary>
    internal Key Key { get; init; }

    /// <summary>The entry after the batch; the starting entry if nothing was altered.</summary>
    public Entry Entry { get; private set; }

    public bool IsAltered { get; private set; }

    /// <summary>Whether operations were left out because the entry is locked (rule R95).</summary>
    internal bool HasWaiters { get; private set; }

    /// <summary>The lock that the oldest transaction among them asks for.</summary>
    internal KeyLock? OldestWaiter { get; private set; }

    public IReadOnlyList<(Proposal Proposal, WriteResult Result, long Revision)> Items => _items;

    /// <param name="start">The adopted or last chosen entry, or <see cref="Entry.Unwritten"/>.</param>
    /// <param name="remembered">
    /// The number of ids an entry keeps; at least the number of changes in the batch.
    /// </param>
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

    /// <summary>Forgets these revisions, because no replica has stored the entry.</summary>
    public void MarkRefused()
    {
        foreach (var (proposal, _, revision) in _items)
            if (revision != 0)
                proposal.Refused();
    }

    /// <returns>False if it has to wait for a lock.</returns>
    internal bool Add(Proposal proposal)
    {
        if (proposal is { Change: not null } or { Step: LockStep.Take }) LowerFutureTimes();
        var (result, after) = proposal switch
        {
            { WaitsFor: { } held } when held == Entry.Lock => (Waits, null),
            { Change.TombstoneFloor: > 0 and var floor } => RaiseTombstone(floor),
            { Change: { } change } => Decide(proposal, change),
            { Step: LockStep.Take take } => Take(take),
            { Step: LockStep.Release release } => Release(release),
            { Step: LockStep.Trim trim } => Trim(trim),
            _ => (Unaltered, null),
        };
        if (result is WriteResult.NotApplied { Cause: Cause.Locked }) return LeaveOut(proposal);
        if (after is not null) (Entry, IsAltered) = (after, true);
        _items.Add((proposal, result, after?.Revision ?? 0));
        return true;
    }

    private WriteResult Unaltered => new WriteResult.Committed(Entry.Revision, false);

    /// <summary>Heals the entry before a change or a transaction is judged by its times (rule R151).</summary>
    private void LowerFutureTimes()
    {
        if (Entry.Lock is not null || Clock?.CorrectionOf(FutureTimes.LatestOf(Entry)) is not { } now) return;
        var lowered = FutureTimes.Lowered(Entry, now);
        IsAltered |= !ReferenceEquals(lowered, Entry);
        Entry = lowered;
    }

    private bool LeaveOut(Proposal proposal)
    {
        (proposal.WaitsFor, HasWaiters) = (Entry.Lock, true);
        if (proposal.Step is LockStep.Take(var wanted) && OldestWaiter?.IsOlderThan(wanted) is not true)
            OldestWaiter = wanted;
        return false;
    }

    /// <summary>The tombstone keeps its ids, so retries are still recognized (rule R116).</summary>
    private (WriteResult Result, Entry? After) RaiseTombstone(long floor) =>
        Entry.Revision >= floor ? (Unaltered, null)
        : Entry.Lock is not null ? (Waits, null)
        : !Entry.IsTombstone ? (Unaltered, null)
        : (Unaltered, Entry with { Revision = floor });

    /// <summary>A key without an entry takes the next revision, as it does for the identity (rule R89).</summary>
    private (WriteResult Result, Entry? After) Take(LockStep.Take take)
    {
        if (Entry.Lock is { } held) return (held.Execution == take.Lock.Execution ? Unaltered : Waits, null);
        if (Entry.IsOverdue(take.ProposedAt.Milliseconds))
            return (new WriteResult.ConditionFailed(Entry.Revision) { IsOverdue = true }, null);
        return (Unaltered, Entry with { Lock = take.Lock, Revision = Entry.Revision + (Entry.IsUnwritten ? 1 : 0) });
    }

    /// <summary>Ends a lock, and applies its write if the key is still at the base (rule R93).</summary>
    private (WriteResult Result, Entry? After) Release(LockStep.Release release)
    {
        if (Entry.Lock?.Execution != release.Execution) return (Unaltered, null);
        return release.Write is { } write && write.Base == Entry.Revision
            ? (Unaltered, Written(write))
            : (Unaltered, Entry with { Lock = null });
    }

    /// <summary>The revision stays. A lock is awaited: its write may add a value to the history (rule R135).</summary>
    private (WriteResult Result, Entry? After) Trim(LockStep.Trim trim)
    {
        if (Entry.Lock is not null) return (Waits, null);
        var history = trim.Purges ? HistoryRules.Purged(Entry) : HistoryRules.Trimmed(Entry, trim.Policy, trim.Now);
        return (Unaltered, ReferenceEquals(history, Entry.History) ? null : Entry with { History = history });
    }

    /// <summary>
    /// Looks up the id first: a change that was sent before may already be in the entry (rule R16).
    /// </summary>
    private (WriteResult Result, Entry? After) Decide(Proposal proposal, Change change)
    {
        var found = Entry.Find(change.Id);
        if (found is { } same && change.IsRequestOf(same)) return (same.Result ?? Forgotten, null);
        if (proposal.WasSent && Entry.Since >= proposal.LowestRevision) return (Forgotten, null);
        if (change.Fence?.Admits(Counter, Entry.Epoch) is false)
            return (new FenceReport(Counter, Entry.Epoch, Entry.Horizon).ToResult(), null);
        if (found is not null) return (new WriteResult.IdempotencyMismatch(), null);
        if (Dropped(change) is { } earlier) return (earlier, null);
        if (Entry.Lock is not null) return (change.BypassesOwner ? AskOwner : Waits, null);
        if (change.Log?.IsBehind(Entry) is true) return (LogIsBehind, null);
        // The time may have stepped while the retry waited here, so its node has to look it up again (rule R148).
        if (Clock?.MayBeMisdated(change) is true) return (LogIsBehind, null);
        if (change.MayBeDroppedBy(Entry) && !IsRuledOut(change)) return (Forgotten, null);
        if (!change.Condition.Holds(Entry)) return (new WriteResult.ConditionFailed(Entry.RevisionOfValue), null);
        if (change.BuildsOnOverdueValue(Entry))
            return (new WriteResult.ConditionFailed(Entry.Revision) { IsOverdue = true }, null);
        var update = ChangeRules.Apply(change, Entry);
        return update.Refusal is { } refusal ? (refusal, null) : Write(change, update);
    }

    /// <summary>The result of an earlier attempt whose id was dropped, even by this batch (rule R125).</summary>
    private WriteResult? Dropped(Change change)
    {
        if (!change.Id.IsFromClient) return null;
        return Entry.Since > _start.Since && _start.Find(change.Id) is { } lately && change.IsRequestOf(lately)
            ? lately.Result ?? Forgotten
            : DroppedIds?.Find(Key, change, _start);
    }

    /// <summary>
    /// Whether no other attempt was applied, although the ids of the entry do not reach back far enough (rule R108).
    /// A busy key moves on while the replicas are asked, so the revisions since then are looked up here.
    /// </summary>
    private bool IsRuledOut(Change change)
    {
        if (change.Condition.Kind == ConditionKind.Revision && change.Condition.Holds(Entry)) return true;
        if (change.AbsentUpTo == 0 || change.MayBeCleared(Entry)) return false;
        if (Entry.Since > _start.Revision || _start.Find(change.Id) is not null) return false;
        if (_start.Since <= change.AbsentUpTo) return true;
        var query = new IdQuery(Key, change.Id, change.Fingerprint, change.FirstSentAfter, _start.Horizon);
        return DroppedIds?.Recall(query, change.AbsentUpTo) is (null, var horizon)
            && horizon.Revision <= change.AbsentUpTo;
    }

    private (WriteResult Result, Entry? After) Write(Change change, Update update)
    {
        var saved = HistoryRules.Restored(Entry, change);
        // A deleted key is restored only for its history.
        if (saved is null && update.Value is null && !change.SavedHistory.IsEmpty)
            return (new WriteResult.ConditionFailed(null), null);
        var revision = Entry.Revision + 1;
        var time = Math.Max(change.LastSentBy.Milliseconds, change.Fence?.Mark.Milliseconds ?? 0); // rule R68
        var applied = new AppliedChange(change.Id, revision, Entry.IsTombstone, change.Fingerprint, update.Number, time)
        {
            ReturnedValue = update.Returned is not null,
            Value = update.Returned,
        };
        var written = new WrittenValue(update.Value, update.Expiry.Milliseconds, change.HistoryLoss);
        var after = Next(Entry, applied, written, change.NotedBy(), change.Policy);
        if (saved is null) return (applied.Result!, change.IsRestore ? HistoryRules.WithUnknownPast(after) : after);
        var room = EntryBytes - (after with { History = null }).Bytes;
        var restored = HistoryRules.Within(saved.RestoredAt(revision), saved.Rule.Count, room);
        return (applied.Result!, after with { History = restored });
    }

    /// <summary>The entry after the changes of a committed write, without a lock.</summary>
    private Entry Written(LockedWrite write)
    {
        var (entry, index) = (Entry, 0);
        foreach (var earlier in write.Before)
            entry = Next(entry, earlier, write.ValuesBefore.ElementAtOrDefault(index++), 0, write.Policy);
        return Next(entry, write.Change, write.Written, write.LogRevision, write.Policy);
    }

    /// <summary>The entry after a change, without a lock.</summary>
    private Entry Next(Entry before, AppliedChange applied, WrittenValue written, long logRevision, HistoryRule? policy)
    {
        var (value, expiresAt, drops) = written;
        var (kept, horizon) = Remember(before, applied);
        kept = kept.Within(EntryBytes - (value?.Bytes.Length ?? 0));
        return new(Entry.Epoch, applied.Revision, value, expiresAt, horizon.Revision, kept)
        {
            SinceTime = horizon.Time.Milliseconds,
            LogRevision = Math.Max(before.LogRevision, logRevision),
            History = HistoryRules.Next(
                before, applied, policy, drops, EntryBytes - (value?.Bytes.Length ?? 0) - kept.Bytes, Clock),
        };
    }

    /// <summary>
    /// Adds an id. If that drops the oldest one, <see cref="Entry.Since"/> rises to its revision (rule R15), and
    /// <see cref="Entry.SinceTime"/> to its time (rule R60), or to that of the new one if it has none.
    /// </summary>
    private (AppliedChanges Kept, IdHorizon Horizon) Remember(Entry before, AppliedChange applied)
    {
        if (before.Applied.Count < _remembered) return (before.Applied.Add(applied), before.Horizon);
        var kept = before.Applied.Replace(applied, out var pushedOut);
        // A time that was not recorded, or not known, was before the next one that is.
        var dropped = pushedOut.SentBy is 0 or long.MaxValue ? applied.SentBy : pushedOut.SentBy;
        var sinceTime = before.SinceTime == long.MaxValue ? applied.SentBy : before.SinceTime;
        return (kept, new(Math.Max(before.Since, pushedOut.Revision), new(Math.Max(sinceTime, dropped))));
    }
}
