namespace OrleansKv.Consensus;

/// <summary>What an entry shows about the other attempts of a change: docs/internals/protocol/retries.md.</summary>
public static class RetryChecks
{
    /// <summary>Whether the applied change is this request, and not a different one with the same id.</summary>
    public static bool IsRequestOf(this Change change, AppliedChange applied) =>
        applied.IsOf(change.Id, change.Fingerprint);

    /// <summary>Whether another attempt of a retry may have been applied, although the entry lacks its id.</summary>
    public static bool MayBeDroppedBy(this Change change, Entry entry) =>
        change.MayBeBelow(entry.Horizon) || change.MayBeCleared(entry);

    /// <summary>
    /// Whether an earlier attempt of a retry may be older than the ids that are known (rule R60). An erased entry
    /// leaves no time, but an entry is erased only when it is older than any retry with a known time.
    /// </summary>
    internal static bool MayBeBelow(this Change change, IdHorizon horizon) => change.IsRetry
        && (!horizon.Covers(change.FirstSentAfter)
            || (change.FirstSentAfter == Change.SentLongAgo && horizon.Revision > 0));

    /// <summary>
    /// Whether an earlier attempt of a retry may have been applied before the last clear (rule R106).
    /// </summary>
    internal static bool MayBeCleared(this Change change, Entry entry) => change.IsRetry
        && entry.Epoch != ClearEpochs.OfSystemKeys
        && change.FirstSentAfter.Milliseconds <= change.Log?.ClearedBy.Milliseconds;

    /// <summary>
    /// Whether this version of the retry log may lack a retry that was applied to the key (rules R105 and R106).
    /// </summary>
    internal static bool IsBehind(this LogVersion log, Entry entry) =>
        log.Revision < entry.LogRevision || log.Epoch < entry.Epoch;

    /// <summary>
    /// The revision of the retry log that has this retry, for <see cref="Entry.LogRevision"/>; 0 if it is no retry.
    /// </summary>
    internal static long NotedBy(this Change change) => change.IsRetry ? change.Log?.Revision ?? 0 : 0;
}
