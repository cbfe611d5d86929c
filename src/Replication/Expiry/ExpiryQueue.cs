namespace OrleansKv.Replication.Expiry;

/// <summary>
/// A bounded queue of the keys that expire next. Keys that expire after the horizon are dropped; a later walk
/// over the store finds them. Not thread-safe.
/// </summary>
/// <param name="smallestBound">
/// How many keys the queue keeps when it overflows. A very large store raises that number.
/// </param>
internal sealed class ExpiryQueue(int smallestBound)
{
    /// <summary>
    /// The queue may keep one key for this many rows of the store. Each refill reads all rows, so with a fixed bound
    /// the cost of one expiry would grow with the store.
    /// </summary>
    private const int RowsPerKey = 64;

    private readonly Dictionary<Key, long> _dueAt = [];
    private readonly PriorityQueue<Key, long> _next = new();
    private long _rows;

    /// <summary>The queue holds every key that is due before this time; MaxValue if none was dropped.</summary>
    public long Horizon { get; private set; } = long.MaxValue;

    public int Count => _dueAt.Count;

    /// <summary>Whether enough keys were taken to make a refill worthwhile.</summary>
    public bool HasRoom => Count <= Bound * 3 / 4;

    /// <summary>A lower bound of the next due time; MaxValue when the queue is empty.</summary>
    public long EarliestDue => _next.TryPeek(out _, out var at) ? at : long.MaxValue;

    /// <summary>Keys kept after a trim; the queue is trimmed when it has twice as many.</summary>
    private int Bound => (int)Math.Max(smallestBound, _rows / RowsPerKey);

    /// <summary>Called when a walk over the whole store starts: resets the horizon.</summary>
    /// <param name="rows">The size of the store.</param>
    public void Begin(long rows)
    {
        Horizon = long.MaxValue;
        _rows = rows;
    }

    /// <summary>Sets when the key is due; replaces an earlier setting.</summary>
    public void Set(Key key, long due)
    {
        if (due >= Horizon) _dueAt.Remove(key); // the next walk finds it
        else if (!_dueAt.TryGetValue(key, out var known) || !TryPostpone(key, known, due)) Add(key, due);
        if (_dueAt.Count >= 2 * Bound) Trim();
    }

    /// <summary>The keys that are due by a time, in no order. They stay in the queue.</summary>
    public IEnumerable<Key> DueBy(long time) =>
        EarliestDue > time ? [] : _dueAt.Where(pair => pair.Value <= time).Select(pair => pair.Key);

    /// <summary>Removes a key that is due.</summary>
    public bool TryTake(long now, out Key key)
    {
        while (_next.TryPeek(out key, out var at) && at <= now)
        {
            _next.Dequeue();
            if (!_dueAt.TryGetValue(key, out var due)) continue;
            if (due > at) _next.Enqueue(key, due); // it was postponed since
            else if (_dueAt.Remove(key)) return true;
        }
        return false;
    }

    /// <summary>Postpones a queued key, unless its new due time is earlier.</summary>
    /// <returns>False if the key is due earlier than before, and so must be queued again.</returns>
    private bool TryPostpone(Key key, long known, long due)
    {
        if (due < known) return false;
        _dueAt[key] = due;
        return true;
    }

    private void Add(Key key, long due)
    {
        _dueAt[key] = due;
        _next.Enqueue(key, due);
        if (_next.Count > 4 * Bound) Rebuild(); // it contains outdated elements
    }

    private void Trim()
    {
        var byTime = _dueAt.OrderBy(pair => pair.Value).ToArray();
        Horizon = byTime[Bound].Value;
        foreach (var (key, _) in byTime.Skip(Bound)) _dueAt.Remove(key);
        Rebuild();
    }

    private void Rebuild()
    {
        _next.Clear();
        foreach (var (key, due) in _dueAt) _next.Enqueue(key, due);
    }
}
