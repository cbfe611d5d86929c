namespace OrleansKv.Client;

/// <summary>
/// Chooses the routing key of each transaction: the key to whose owner the client sends it. Unrelated transactions are
/// spread over the nodes. Those that share a key go to one node, because only there can they commit as a group; at
/// different nodes they would compete for its lock. The choice only affects speed: any node runs any transaction.
/// </summary>
/// <remarks>
/// The key that recent transactions have used most wins. So (order/1, total) and (total, order/2) both go to the owner
/// of "total", also from different clients. The last routing key of each key is a candidate too, which keeps (a, b),
/// (b, c) and (c, a) together, although no key is in all three.
/// </remarks>
internal sealed class RoutingKeys
{
    /// <summary>
    /// The number of keys that fills a generation. Two generations are kept, which approximates LRU. They should cover
    /// the transactions in flight; a much longer memory would tie together transactions that never meet.
    /// </summary>
    public const int GenerationKeys = 512;

    private readonly Lock _gate = new();
    private Dictionary<Key, Usage> _current = [];
    private Dictionary<Key, Usage> _previous = [];

    /// <summary>Returns a transaction's routing key, and counts its keys. Call it once for all attempts.</summary>
    /// <returns>Null if the transaction should go to the client's usual node.</returns>
    public Key? Choose(PreparedTransaction transaction)
    {
        Key[] keys = [.. transaction.Keys.Distinct()];
        lock (_gate)
        {
            // A reader locks its keys only if they keep changing. So it follows their writers, but does not move them.
            if (transaction.IsReadOnly) return MostUsed(keys)?.Key;

            if (_current.Count >= GenerationKeys) BeginGeneration();
            foreach (var key in keys) CountUse(key);
            var winner = MostUsed(keys)!;
            foreach (var key in keys) _current[key].RoutedBy = winner.Key;

            // The winner is credited with every transaction that it routes. Otherwise equally busy keys would keep
            // overtaking each other, and each change of node would split a group.
            if (!keys.Contains(winner.Key)) winner.Count++;
            return winner.Key;
        }
    }

    /// <summary>Picks the busier key. A tie goes to the first in sort order, so that all clients agree.</summary>
    private static Usage Busier(Usage? one, Usage other)
    {
        if (one is null) return other;
        if (one.Count != other.Count) return one.Count > other.Count ? one : other;
        return string.CompareOrdinal(one.Key.Text, other.Key.Text) <= 0 ? one : other;
    }

    /// <summary>Finds the busiest among these keys and their last routing keys; null if none is remembered.</summary>
    private Usage? MostUsed(Key[] keys)
    {
        Usage? best = null;
        foreach (var key in keys)
        {
            if (Find(key) is not { } usage) continue;
            best = Busier(best, usage);
            if (Find(usage.RoutedBy) is { } followed) best = Busier(best, followed);
        }
        return best;
    }

    private Usage? Find(Key key) => _current.GetValueOrDefault(key) ?? _previous.GetValueOrDefault(key);

    private void CountUse(Key key)
    {
        var usage = Find(key) ?? new Usage(key);
        usage.Count++;
        _current[key] = usage;
    }

    private void BeginGeneration()
    {
        (_previous, _current) = (_current, _previous);
        _current.Clear();
    }

    /// <summary>How recent transactions have used one key. Guarded by the lock, like the generations.</summary>
    private sealed class Usage(Key key)
    {
        public Key Key { get; } = key;

        /// <summary>The number of transactions that have contained this key, or were routed by it.</summary>
        public long Count { get; set; }

        /// <summary>The routing key of the last transaction that contained this key.</summary>
        public Key RoutedBy { get; set; } = key;
    }
}
