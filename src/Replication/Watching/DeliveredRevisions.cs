namespace OrleansKv.Replication.Watching;

/// <summary>
/// The revisions that one watcher has delivered for its most recent keys, used to suppress most duplicates. After a key
/// is evicted (FIFO), a revision may be delivered again, which clients must expect anyway.
/// </summary>
internal sealed class DeliveredRevisions
{
    private const int Capacity = 256;

    private readonly Dictionary<Key, long> _revisions = [];
    private readonly Queue<Key> _order = new();

    /// <summary>Records that a revision of a key is being delivered.</summary>
    /// <returns>False when this revision, or a later one, was delivered before.</returns>
    public bool TryAdd(Key key, long revision)
    {
        if (_revisions.TryGetValue(key, out var delivered))
        {
            if (delivered >= revision) return false;
        }
        else
        {
            _order.Enqueue(key);
            if (_order.Count > Capacity) _revisions.Remove(_order.Dequeue());
        }
        _revisions[key] = revision;
        return true;
    }

    public void Clear()
    {
        _revisions.Clear();
        _order.Clear();
    }
}
