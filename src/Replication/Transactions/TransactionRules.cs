using OrleansKv.Consensus;
using OrleansKv.Consensus.Codec;
using OrleansKv.Replication.Retries;

namespace OrleansKv.Replication.Transactions;

/// <summary>Derives a transaction's input and its writes from entries. No I/O.</summary>
internal static class TransactionRules
{
    public static readonly Outcome Done = new Outcome.Committed(0, false);

    /// <summary>
    /// The total size up to which every written key keeps a copy of the transaction's results for a retry. Several
    /// copies help because a busy key soon drops its own.
    /// </summary>
    private const int SharedReceiptBytes = 4096;

    public static Outcome TooMuchRead(TransactionPlan plan) => new Outcome.TooLong(
        $"The keys of a transaction may hold at most {plan.MaxValueBytes:N0} bytes together: use fewer keys. "
        + "Nothing was changed.");

    public static Outcome TooMuchLocked(TransactionPlan plan) => new Outcome.TooLong(
        $"The keys of a transaction may hold at most {plan.MaxLockedBytes:N0} bytes together, including their "
        + "histories and the values kept for retries: use fewer keys, or shorten their history. Nothing was changed.");

    public static KeyState[] States(Entry[] entries) => Array.ConvertAll(entries, entry => StateOf(entry, entry.Epoch));

    public static KeyState StateOf(Entry? entry, long epoch)
    {
        var last = entry?.Applied.Newest(withValue: entry.IsTombstone) ?? default;
        return new(
            entry?.Value, entry?.Revision ?? 0, new(entry is { IsTombstone: false } ? entry.ExpiresAt : 0),
            new(epoch, entry is null or { IsBlank: true } ? 0 : entry.Revision))
        {
            Receipt = entry is { IsTombstone: true } ? last.Value : null,
            ChangedAt = new(last.SentBy),
        };
    }

    /// <summary>
    /// Returns the plan with the additional keys that the transaction selects after reading its first keys.
    /// </summary>
    public static TransactionPlan Extended(TransactionPlan plan, Entry[] entries)
    {
        Key[] keys = [.. plan.Keys, .. plan.MoreKeys!(States(entries))];
        if (keys.Length > Limits.SmallTransactionKeys || keys.Distinct().Count() < keys.Length)
            throw new InvalidOperationException("The further keys of a transaction are too many, or not distinct.");
        var more = Enumerable.Range(plan.Keys.Count, keys.Length - plan.Keys.Count);
        return plan with { Keys = keys, MayWrite = plan.MayWrite.Concat(more).ToHashSet(), MoreKeys = null };
    }

    /// <summary>
    /// Builds the writes for the commit record, with the results that a retry will get. If the results do not fit into
    /// the record, they are omitted, and a retry gets the outcome "forgotten".
    /// </summary>
    /// <param name="policyOf">The history policy that the write of a key carries, if any (rule R137).</param>
    internal static Dictionary<Key, LockedWrite> Writes(
        TransactionPlan plan, ChangeAttempt stamp, Entry[] entries, TransactionDecision decision,
        Func<Key, HistoryRule?>? policyOf = null)
    {
        var updates = decision.Updates;
        if (updates.Any(update => !plan.MayWrite.Contains(update.Index)))
            throw new InvalidOperationException("A transaction writes only the keys that it has declared.");
        if (stamp.Change.Fingerprint == 0 || updates.Count == 0 || decision.Receipt.Length > Limits.ValueBytes)
            return With(null, -1);
        var receipt = new Value(decision.Receipt, Value.Binary);
        var keeper = (long)receipt.Bytes.Length * updates.Count <= SharedReceiptBytes
            ? -1
            : updates.MinBy(update => (update.Index == plan.ReceiptIndex, update.Value?.Bytes.Length ?? 0)).Index;
        return With(receipt, keeper) is var writes && LockCodec.WriteRecord(writes) is not null
            ? writes : With(null, -1);

        Dictionary<Key, LockedWrite> With(Value? kept, int only) => updates.ToDictionary(
            update => plan.Keys[update.Index],
            update => new LockedWrite(
                update.Value, update.Value is null ? 0 : update.Expiry.Milliseconds, Recorded(update, kept, only))
            {
                LogRevision = stamp.NotedBy(),
                Policy = update.Index == plan.ReceiptIndex ? null : policyOf?.Invoke(plan.Keys[update.Index]),
            });

        AppliedChange Recorded(KeyUpdate update, Value? kept, int only)
        {
            var (request, entry) = (stamp.Change, entries[update.Index]);
            var isRejected = update.Index == plan.ReceiptIndex && updates.Count == 1;
            var applied = new AppliedChange(
                isRejected ? EarlierCommits.RejectionId(request) : request.Id, entry.Revision + 1, entry.IsTombstone,
                request.Fingerprint, update.Result?.Number, stamp.LastSentBy.Milliseconds);
            if (update.Result is { Value: var returned })
                return applied with { ReturnedValue = returned is not null, Value = kept is null ? null : returned };
            return applied with
            {
                ReturnedValue = request.Fingerprint != 0 || update.Receipt is not null,
                Value = request.Fingerprint != 0 && kept is null ? null
                    : update.Receipt ?? (only < 0 || only == update.Index ? kept : null),
            };
        }
    }
}
