namespace OrleansKv.Load;

/// <summary>
/// Transactions in place of single keys: a put compares two keys and writes both, and a get reads 16 at one instant.
/// </summary>
/// <param name="count">The keys that exist. The comparison is that they do, so it costs what any other does.</param>
public sealed class TransactionKeys(long count, SharedKey shared = SharedKey.None)
{
    private const int Read = 16;

    /// <param name="key">That of the generator.</param>
    public (long[] Compared, long[] Written) Of(long key)
    {
        if (shared == SharedKey.Compared) return ([0], [Math.Max(key, 1)]);
        long[] two = shared == SharedKey.Written
            ? [Math.Max(key, 1), 0]
            : [key, (key + Random.Shared.NextInt64(1, count)) % count];
        return (two, two);
    }

    /// <summary>The key of the generator, and others from all over the range.</summary>
    internal IEnumerable<long> Reads(long key) =>
        Enumerable.Range(0, Read).Select(i => (key + (i * (count / Read))) % count);
}

/// <summary>What all transactions do with key 0.</summary>
public enum SharedKey
{
    None,

    /// <summary>As a total or an index.</summary>
    Written,

    /// <summary>As a lease: the other key is only written.</summary>
    Compared,
}
