namespace OrleansKv.Client;

/// <summary>
/// The last revision of each key that a watch of histories has delivered. A watch token has room for few keys, so a
/// node that resumes the watch may send revisions of the others again, which would then arrive out of order.
/// </summary>
internal sealed class DeliveredRevisions
{
    /// <summary>
    /// The most keys in each of the two dictionaries. When the recent one is full, it replaces the older one. Revisions
    /// of a key that is forgotten in this way may be delivered again.
    /// </summary>
    private const int GenerationKeys = 32 * 1024;

    private Dictionary<string, long> _recent = [];
    private Dictionary<string, long> _older = [];

    /// <summary>Records that a revision of a key is being delivered, as a change or as a gap in its history.</summary>
    /// <returns>False if this revision or a later one was delivered before.</returns>
    public bool TryAdd(string key, long revision)
    {
        if ((_recent.TryGetValue(key, out var last) || _older.TryGetValue(key, out last)) && revision <= last)
            return false;
        if (_recent.Count == GenerationKeys) (_older, _recent) = (_recent, []);
        _recent[key] = revision;
        return true;
    }

    /// <summary>Records the revision of a watch event, and returns whether the event should be delivered.</summary>
    /// <returns>False if it must be left out, because this revision or a later one was delivered before.</returns>
    public bool IsNew(StoreEvent e)
    {
        if (e is StoreEvent.Resync) Clear();
        return e switch
        {
            StoreEvent.Put put => TryAdd(put.Key, put.Revision),
            StoreEvent.Deleted deleted => TryAdd(deleted.Key, deleted.Revision),
            StoreEvent.Expired expired => TryAdd(expired.Key, expired.Revision),
            StoreEvent.Gap gap => TryAdd(gap.Key, gap.Revision),
            _ => true,
        };
    }

    /// <summary>
    /// Forgets all delivered revisions. Called on a resync, when the consumer discards its state too.
    /// </summary>
    public void Clear() => (_older, _recent) = ([], []);
}
