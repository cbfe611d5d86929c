using OrleansKv.Replication.Clocks;
using OrleansKv.Replication.Proposing;
using OrleansKv.Replication.Quorums;
using OrleansKv.Replication.Reads;
using OrleansKv.Replication.Replicas;
using OrleansKv.Replication.Routing;

namespace OrleansKv.Replication.Transactions;

/// <summary>
/// Measures the keys of a transaction before they are locked. Each lock carries its whole entry, so a thousand locks
/// could load a gigabyte before the first one is answered.
/// </summary>
internal sealed class TransactionSizeCheck(
    OperationClock clock, StoreTime storeTime, Refusals refusals, QuorumReader quorumReader, LockResolver locks,
    Replica replica, OwnerClient ownerClient)
{
    /// <summary>Rows fetched in parallel for measuring: few enough that large ones stay in the cache.</summary>
    private const int FetchedTogether = 8;

    /// <summary>Refuses a transaction whose keys hold more bytes than its plan allows.</summary>
    /// <returns>Null if the keys seem small enough, or are too few to be worth reading.</returns>
    public async ValueTask<Outcome?> RefusalAsync(TransactionPlan plan, Deadline deadline)
    {
        if (plan.Keys.Count <= plan.MaxLockedBytes / Limits.ValueBytes) return null;
        var size = new Size(plan, storeTime.Median.Earliest);
        foreach (var (index, key) in plan.Keys.Index())
        {
            if (replica.Rows.IsCold(key) && !await FetchAsync(plan.Keys.Skip(index).Take(FetchedTogether), deadline))
                return RowFetching.TooSlow;
            if (replica.TryReadLocal(key) is { } held) size.Add(held);

            // The refusal is final, and this replica may be outdated. So a majority must confirm it (rule R162).
            if (size.Refusal is not null) return await ConfirmAsync(plan, deadline);
        }
        return null;
    }

    /// <summary>Measures the chosen entries, and stops as soon as they are too large.</summary>
    private async Task<Outcome?> ConfirmAsync(TransactionPlan plan, Deadline deadline)
    {
        var size = new Size(plan, storeTime.Median.Earliest);
        foreach (var keys in plan.Keys.Chunk(FetchedTogether))
            foreach (var read in await Task.WhenAll(keys.Select(key => ReadAsync(key, deadline))))
            {
                if (read is null) return refusals.Unanswered;
                if (read.Entry is { } chosen) size.Add(new(chosen));
                if (size.Refusal is { } refusal) return refusal;
            }
        return null;
    }

    /// <summary>Reads the chosen entry. If it is locked, applies the transaction's write, if committed.</summary>
    private async Task<ProvenEntry?> ReadAsync(Key key, Deadline deadline)
    {
        var read = await ChosenAsync();
        if (read?.Entry is not { Lock: not null } locked) return read;
        return await locks.VisibleAsync(key, locked, deadline, ChosenAsync);

        async Task<ProvenEntry?> ChosenAsync() => await quorumReader.ReadAsync(key, deadline)
            ?? (await ownerClient.StepAsync(key, null, deadline)).Proven;
    }

    private async Task<bool> FetchAsync(IEnumerable<Key> keys, Deadline deadline)
    {
        var fetched = await Task.WhenAll(keys.Select(key => replica.Rows.FetchAsync(key, clock, deadline)));
        return !fetched.Contains(false);
    }

    /// <summary>The total size of the entries that were measured so far.</summary>
    /// <param name="now">The current time for judging expiry, in Unix milliseconds.</param>
    private sealed class Size(TransactionPlan plan, long now)
    {
        private long _valueBytes;
        private long _entryBytes;

        public Outcome? Refusal =>
            _valueBytes > plan.MaxValueBytes ? TransactionRules.TooMuchRead(plan)
            : _entryBytes > plan.MaxLockedBytes ? TransactionRules.TooMuchLocked(plan)
            : null;

        public void Add(EntryHint entry)
        {
            // An overdue value expires before it is locked, and stays only in a history.
            var isDue = entry.IsOverdue(now);
            if (!isDue) _valueBytes += entry.Value?.Bytes.Length ?? 0;
            if (!isDue || entry.KeepsHistory) _entryBytes += entry.Bytes;
        }
    }
}
