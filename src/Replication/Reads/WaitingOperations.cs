namespace OrleansKv.Replication.Reads;

/// <summary>
/// Bounds the number and total size of the operations waiting at all proposers of this process. Each key has its own
/// bound, but the number of keys is unlimited.
/// </summary>
internal sealed class WaitingOperations(
    int most = Limits.WaitingOperations, long mostBytes = Limits.WaitingBytes)
{
    /// <summary>Overhead bytes per operation: its queue node, its task and its share of a timer.</summary>
    private const int OfOperation = 512;

    private long _bytes;
    private int _count;

    public int Count => Volatile.Read(ref _count);

    /// <summary>Reserves room for one waiting operation.</summary>
    /// <param name="valueBytes">The size of its value.</param>
    /// <returns>False if there is no room. After true, call <see cref="Leave"/> exactly once.</returns>
    public bool TryEnter(int valueBytes)
    {
        var count = Interlocked.Increment(ref _count);
        var bytes = Interlocked.Add(ref _bytes, OfOperation + valueBytes);
        if (count <= most && bytes <= mostBytes) return true;
        Leave(valueBytes);
        return false;
    }

    public void Leave(int valueBytes)
    {
        Interlocked.Decrement(ref _count);
        Interlocked.Add(ref _bytes, -(OfOperation + valueBytes));
    }
}
