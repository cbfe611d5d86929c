namespace OrleansKv.Consensus;

/// <summary>
/// Computes how writes, history policies and the passage of time change an entry's history
/// (docs/internals/protocol/history.md).
/// </summary>
internal static class HistoryRules
{
    /// <summary>
    /// Returns the newer of the caller's history policy and the one stored in the entry, so that a node with an
    /// outdated policy does not trim by it (rule R131).
    /// </summary>
    public static HistoryRule? RuleOf(Entry entry, HistoryRule? offered) =>
        entry.History?.Rule is { } met && !(offered?.Version >= met.Version) ? met : offered;

    /// <summary>Returns the key's history after a change, with the replaced revision added (rule R130).</summary>
    /// <param name="drops">Why the change discards all earlier revisions; None if it keeps them (rule R135).</param>
    /// <param name="room">The bytes left for the history, after the entry's value and operation ids.</param>
    /// <returns>Null if no policy covers the key.</returns>
    public static EntryHistory? Next(
        Entry before, AppliedChange change, HistoryRule? offered, HistoryCut drops, int room, IProposerClock? clock)
    {
        if (RuleOf(before, offered) is not { Keeps: true } rule) return null;
        var stamp = RevisionStamp.Of(change);
        if (Of(before) is not { } old) return new(stamp, PastRevisions.None) { Rule = rule };
        // A slow clock must not make the previous revision look old, or it would be trimmed early. So a timestamp goes
        // backward only if the previous timestamp is known to be wrong (rule R152).
        if (stamp.Time < old.Current.Time)
            stamp = stamp with { Time = clock?.CorrectionOf(old.Current.Time) ?? old.Current.Time };
        if (drops != HistoryCut.None)
            return new(stamp, PastRevisions.None) { Rule = rule, Dropped = old.Current, Cut = drops };
        var past = old.Past.Add(new(old.Current, before.Value, before.ExpiresAt));
        return Within(old with { Current = stamp, Past = past, Rule = rule }, rule.Count, room);
    }

    /// <summary>
    /// The history that a restore takes from its backup (rule R138). Null if there is none, the key has earlier
    /// revisions already, or no policy covers it. Also null if the saved revisions are above the key's, because a file
    /// must not dictate revisions.
    /// </summary>
    public static EntryHistory? Restored(Entry entry, ReadOnlySpan<byte> backup, HistoryRule? offered) =>
        !backup.IsEmpty && !entry.HasPast && RuleOf(entry, offered) is { Keeps: true } rule
        && EntryHistory.FromBackup(backup) is var saved && saved.Current.Revision <= entry.Revision
            ? saved with { Rule = rule }
            : null;

    /// <summary>
    /// Marks the history of a restored key as incomplete. The key existed before, so its history must not say that the
    /// restore created it.
    /// </summary>
    public static Entry WithUnknownPast(Entry restored) => restored.History is { Cut: HistoryCut.None } history
        ? restored with { History = history with { Cut = HistoryCut.NoPolicy } }
        : restored;

    /// <summary>The history without the revisions that its policy no longer allows (rule R134).</summary>
    /// <param name="now">A lower bound for the current time, in Unix milliseconds.</param>
    /// <returns>The entry's own history if nothing is removed; null if no policy covers the key.</returns>
    public static EntryHistory? Trimmed(Entry entry, HistoryRule? offered, long now)
    {
        if (entry.History is not { } history || RuleOf(entry, offered) is not { Keeps: true } rule) return null;
        history = Within(history, rule.Count, int.MaxValue);
        while (OverdueAt(history, rule, entry.IsTombstone) <= now) history = history.WithoutOldest(HistoryCut.Age);
        return history;
    }

    /// <summary>The history without any earlier revision (rule R135).</summary>
    public static EntryHistory? Purged(Entry entry)
    {
        var history = entry.History;
        while (history?.Past.Count > 0) history = history.WithoutOldest(HistoryCut.Purge);
        return history;
    }

    /// <summary>
    /// When the entry's history should next be trimmed. The trim lags the oldest revision's expiry by an eighth of the
    /// policy's maximum age, at most an hour, so that a busy key is not trimmed for each revision.
    /// </summary>
    /// <returns>Unix milliseconds; 1: now; null: never.</returns>
    public static long? TrimAt(Entry entry, HistoryRule? offered)
    {
        const long Hour = 3_600_000;
        if (entry.History is not { Past.Count: > 0 } history) return null;
        var rule = RuleOf(entry, offered)!;
        if (history.Past.Count > rule.Count) return 1;
        return OverdueAt(history, rule, entry.IsTombstone) + Math.Min(rule.Age / 8, Hour);
    }

    /// <summary>
    /// Returns the part of a chosen entry's history that a reader may see: the revisions that the policy still allows
    /// (rule R133).
    /// </summary>
    /// <returns>Null if no change of the key is known.</returns>
    public static EntryHistory? Visible(Entry entry, HistoryRule? offered, long now) =>
        Trimmed(entry, offered, now) ?? OfIds(entry);

    public static EntryHistory Within(EntryHistory history, int count, int bytes)
    {
        while (history.Past.Count > count) history = history.WithoutOldest(HistoryCut.Count);
        while (history.Past.Bytes > Math.Max(bytes, 0)) history = history.WithoutOldest(HistoryCut.Size);
        return history;
    }

    private static EntryHistory? Of(Entry entry) => entry.History ?? OfIds(entry);

    /// <summary>Derives a minimal history for an entry that keeps none, from the ids of its last two changes.</summary>
    private static EntryHistory? OfIds(Entry entry) => entry.IsBlank ? null : entry.Applied.ToList() switch
    {
        [.., var before, var last] => Uncovered(RevisionStamp.Of(last), RevisionStamp.Of(before)),
        [{ Created: true } first] => new(RevisionStamp.Of(first), PastRevisions.None),
        [var last] => Uncovered(RevisionStamp.Of(last), new(entry.Since, 0)),
        _ => Uncovered(new(entry.Revision, 0), default), // it was loaded from a backup
    };

    private static EntryHistory Uncovered(RevisionStamp current, RevisionStamp dropped) =>
        new(current, PastRevisions.None) { Dropped = dropped, Cut = HistoryCut.NoPolicy };

    /// <summary>
    /// Computes when the oldest revision expires. Its age counts from when it was replaced, because a value that was
    /// written last year may have been current until today.
    /// </summary>
    /// <returns>Unix milliseconds; null if the revision never expires.</returns>
    private static long? OverdueAt(EntryHistory history, HistoryRule rule, bool isDeleted) =>
        history.Past.Count == 0 ? null
        : rule.Age > 0 ? history.OldestReplacedAt + rule.Age
        : isDeleted ? history.Current.Time + Limits.DeletedHistoryAge.WholeMilliseconds()
        : null;
}
