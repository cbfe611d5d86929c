namespace OrleansKv.Replication.Watching;

/// <summary>A ring buffer of the newest changes in the order of their change numbers. Not thread-safe.</summary>
internal sealed class RecentChanges(int capacity)
{
    private readonly Changed[] _items = new Changed[capacity];
    private long _first;
    private long _next;

    /// <summary>
    /// The change number after which the buffer is complete. Older changes were overwritten or never added.
    /// </summary>
    public long From { get; private set; }

    /// <summary>Clears the buffer; it then starts after a change number.</summary>
    public void Reset(long from)
    {
        Array.Clear(_items); // otherwise old keys would stay in memory
        (_first, _next, From) = (0, 0, from);
    }

    public void Add(Changed changed)
    {
        if (_next - _first == _items.Length) From = this[_first++].Change;
        this[_next++] = changed;
    }

    /// <summary>
    /// The oldest changes that match a watch's prefix within a range of change numbers, up to the limit.
    /// </summary>
    public List<Changed> Between(long change, long upTo, Interest interest, int limit)
    {
        var (low, high) = (_first, _next);
        while (low < high)
        {
            var middle = low + ((high - low) / 2);
            if (this[middle].Change > change) high = middle;
            else low = middle + 1;
        }
        var found = new List<Changed>();
        for (; low < _next && this[low].Change <= upTo && found.Count < limit; low++)
            if (interest.Covers(this[low].Key))
                found.Add(this[low]);
        return found;
    }

    private ref Changed this[long sequence] => ref _items[sequence % _items.Length];
}
