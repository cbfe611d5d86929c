namespace OrleansKv.Consensus;

/// <summary>
/// Corrects the future timestamps that a fast clock has left in an entry (rule R151). While
/// <see cref="Entry.SinceTime"/> is in the future, the entry cannot show that a retry is safe to apply.
/// </summary>
internal static class FutureTimes
{
    /// <summary>
    /// The most milliseconds between the stamp of a change and its decision: the longest operation, and one round.
    /// </summary>
    private const long LongestWait = 60_000;

    public static long LatestOf(Entry entry) => Math.Max(entry.SinceTime, entry.Applied.LatestTime);

    /// <summary>Returns the entry with its future times lowered, except that of its newest id.</summary>
    /// <param name="now">
    /// The latest time of the store, read after the entry was adopted. No clock was seen ahead of it for minutes.
    /// </param>
    /// <param name="hasWatchedAllClocks">See <see cref="IProposerClock.HasWatchedAllClocks"/>.</param>
    /// <returns>The entry itself if there is nothing to lower.</returns>
    public static Entry Lowered(Entry entry, long now, bool hasWatchedAllClocks)
    {
        AppliedChange[] ids = [.. entry.Applied];

        // The new time must not precede any change of the key. Those with a wrong stamp are minutes old, and the others
        // were decided soon after their stamps. The present would be safe too, but would fail the retry that waits.
        var lastPossible = ids.Select(id => id.SentBy).Where(time => !IsAhead(time, now)).DefaultIfEmpty().Max();
        var changedBy = Math.Clamp(lastPossible + LongestWait, now - LongestWait, now);

        // A node that this one cannot reach may have stamped a change wrongly just now. Its retry would look new.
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

    /// <summary>Whether a time is later than any node with a right clock can have read by now.</summary>
    public static bool IsAhead(long time, long now) => time - now > Limits.ClockLeadMilliseconds;
}
