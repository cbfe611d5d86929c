namespace OrleansKv.Consensus;

/// <summary>
/// Corrects the future timestamps that a fast clock has left in an entry (rule R151). While
/// <see cref="Entry.SinceTime"/> is in the future, the entry cannot show that a retry is safe to apply.
/// </summary>
internal static class FutureTimes
{
    /// <summary>
    /// The maximum milliseconds from timestamping a change to deciding it: the longest operation plus one round.
    /// </summary>
    private const long LongestWait = 60_000;

    public static long LatestOf(Entry entry) => Math.Max(entry.SinceTime, entry.Applied.LatestTime);

    /// <summary>Returns the entry with its future times lowered, except that of its newest id.</summary>
    /// <param name="now">
    /// An upper bound for the store's time, read after the entry was adopted. No clock has exceeded it for minutes.
    /// </param>
    /// <param name="hasWatchedAllClocks">See <see cref="IProposerClock.HasWatchedAllClocks"/>.</param>
    /// <returns>The entry itself if there is nothing to lower.</returns>
    public static Entry Lowered(Entry entry, long now, bool hasWatchedAllClocks)
    {
        AppliedChange[] ids = [.. entry.Applied];

        // The new time must not precede any change of the key. Changes with a wrong timestamp are minutes old, and the
        // others were decided soon after theirs. The current time would be safe too, but would fail the waiting retry.
        var lastPossible = ids.Select(id => id.SentBy).Where(time => !IsAhead(time, now)).DefaultIfEmpty().Max();
        var changedBy = Math.Clamp(lastPossible + LongestWait, now - LongestWait, now);

        // An unreachable node may have just given a change a wrong timestamp. Its retry would then look new.
        if (!hasWatchedAllClocks) changedBy = now;

        // The newest id keeps its time for now. A key without a history shows that as the time of its revision, and a
        // revert must not take an old key for one that was just created.
        for (var i = 0; i < ids.Length - 1; i++)
            if (IsAhead(ids[i].SentBy, now))
                ids[i] = ids[i] with { SentBy = changedBy };

        var sinceTime = IsAhead(entry.SinceTime, now) ? changedBy : entry.SinceTime;
        var applied = AppliedChanges.Create(ids);
        if (sinceTime == entry.SinceTime && applied.Equals(entry.Applied)) return entry;
        return entry with { SinceTime = sinceTime, Applied = applied };
    }

    /// <summary>Whether a time is later than any correct clock can show now.</summary>
    public static bool IsAhead(long time, long now) => time - now > Limits.ClockLeadMilliseconds;
}
