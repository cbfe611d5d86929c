namespace OrleansKv.Consensus;

/// <summary>
/// Checks whether an entry shows, or rules out, that another attempt of a change was applied:
/// docs/internals/protocol/retries.md.
/// </summary>
/// <remarks>
/// An entry keeps only its latest operation ids. Five timestamps, all by the clocks of a majority, decide whether a
/// missing id means that a change was not applied (rules R60 and R68):
/// <list type="bullet">
/// <item><see cref="Change.FirstSentAfter"/>: no attempt was sent before this. The receiving node computes it from a
/// retry's age. A search for any attempt must reach back this far.</item>
/// <item><see cref="Fence.Mark"/>: the earliest time with which one dispatch to the key's owner can be recorded. The
/// receiving node sets it. A search for that dispatch alone must reach back this far.</item>
/// <item><see cref="WriteCommand.LastSentBy"/>: the attempt had been sent by then. The proposing node sets it.</item>
/// <item><see cref="AppliedChange.SentBy"/>: the time that the entry stores with the id, which is the later of
/// LastSentBy and Mark.</item>
/// <item><see cref="Entry.SinceTime"/>: the latest SentBy among the ids that the entry has dropped.</item>
/// </list>
/// For example, in seconds: a put is dispatched with Mark 100 and proposed with LastSentBy 101. If it is applied, its
/// id gets SentBy 101. No answer reaches the client, whose retry arrives at 103 with an age of 3. With a margin of 6
/// for delays, FirstSentAfter is 94. Suppose that the entry lacks the id. If SinceTime is 90, the id cannot have been
/// dropped, so the retry is applied. If SinceTime is 94 or later, the replicas' <see cref="DroppedIds"/> must find the
/// id or cover the gap; otherwise the outcome is "forgotten".
/// </remarks>
internal static class RetryChecks
{
    /// <summary>Whether the applied change is this request, and not a different one with the same id.</summary>
    public static bool IsRequestOf(this Change change, AppliedChange applied) =>
        applied.IsOf(change.Id, change.Fingerprint);

    /// <summary>Whether another attempt of a retry may have been applied, although the entry lacks its id.</summary>
    public static bool MayBeDroppedBy(this ChangeAttempt attempt, Entry entry) =>
        attempt.Change.MayBeBelow(entry.Horizon) || attempt.MayBeCleared(entry);

    /// <summary>
    /// Whether an earlier attempt of a retry may be older than all known operation ids (rule R60). An erased entry
    /// leaves no timestamp behind. That is safe, because an entry is erased only once it is older than any retry whose
    /// first attempt has a known time.
    /// </summary>
    internal static bool MayBeBelow(this Change change, IdHorizon horizon) => change.IsRetry
        && (!horizon.Covers(change.FirstSentAfter)
            || (change.FirstSentAfter == Change.SentLongAgo && horizon.Revision > 0));

    /// <summary>
    /// Whether an earlier attempt of a retry may have been applied before the last clear (rule R106).
    /// </summary>
    internal static bool MayBeCleared(this ChangeAttempt attempt, Entry entry) => attempt.Change.IsRetry
        && entry.Epoch != ClearEpochs.OfSystemKeys
        && attempt.Change.FirstSentAfter.Milliseconds <= attempt.Log?.ClearedBy.Milliseconds;

    /// <summary>
    /// Whether this version of the retry log may lack a retry that was applied to the key (rules R105 and R106).
    /// </summary>
    internal static bool IsBehind(this LogVersion log, Entry entry) =>
        log.Revision < entry.LogRevision || log.Epoch < entry.Epoch;

    /// <summary>
    /// The revision of the retry log that lists this retry, for <see cref="Entry.LogRevision"/>; 0 if the attempt is
    /// not a retry.
    /// </summary>
    internal static long NotedBy(this ChangeAttempt attempt) => attempt.Change.IsRetry ? attempt.Log?.Revision ?? 0 : 0;
}
