using OrleansKv.Consensus;
using OrleansKv.Replication.Operations.Context;
using OrleansKv.Replication.Replicas;

namespace OrleansKv.Replication.Operations.Transactions;

/// <summary>
/// Measures the keys of a transaction in this node's replica before they are locked. Each lock carries its whole entry,
/// so a thousand locks could load a gigabyte before the first one is answered.
/// </summary>
internal sealed class TransactionSizeCheck(ClusterContext cluster, Replica replica)
{
    /// <summary>Rows that are fetched in parallel to measure them: so few that large ones stay in the cache.</summary>
    private const int FetchedTogether = 8;

    /// <summary>Refuses a transaction whose keys hold more bytes than its plan allows.</summary>
    /// <returns>Null if the keys are small enough in this node's replica, or too few to be worth reading.</returns>
    public async ValueTask<WriteResult?> RefusalAsync(TransactionPlan plan, Deadline deadline)
    {
        if (plan.Keys.Count <= plan.MaxLockedBytes / Limits.ValueBytes) return null;
        var values = 0L;
        var bytes = 0L;
        foreach (var (index, key) in plan.Keys.Index())
        {
            if (replica.Rows.IsCold(key) && !await FetchAsync(plan.Keys.Skip(index).Take(FetchedTogether), deadline))
                return RowFetching.TooSlow;
            if (!replica.TryReadRow(key, out var row) || row?.Entry is not { } entry) continue;
            if (entry.Epoch != ClearEpochs.Of(key, cluster.Terms.Epoch)) continue;
            // An overdue value expires before it is locked, and stays only in a history.
            var isDue = cluster.StoreTime.IsDue(entry);
            if (!isDue) values += entry.Value?.Bytes.Length ?? 0;
            if (!isDue || entry.History is not null) bytes += entry.Bytes;
            if (values > plan.MaxReadBytes) return TransactionRules.TooMuchRead(plan);
            if (bytes > plan.MaxLockedBytes) return TransactionRules.TooMuchLocked(plan);
        }
        return null;
    }

    private async Task<bool> FetchAsync(IEnumerable<Key> keys, Deadline deadline)
    {
        var fetched = await Task.WhenAll(keys.Select(key => replica.Rows.FetchAsync(key, cluster.Clock, deadline)));
        return !fetched.Contains(false);
    }
}
