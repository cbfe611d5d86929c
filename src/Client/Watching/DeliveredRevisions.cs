namespace OrleansKv.Client;

/// <summary>
/// The last revision of each key that a watch of histories has delivered. A watch token has room for few keys, so a
/// node that resumes the watch may send revisions of the others again, which would then arrive out of order.
/// </summary>
internal sealed class DeliveredRevisions
{
    /// <summary>Bounds two generations, of which the older is dropped whole. A forgotten key may repeat.</summary>
    private const int GenerationKeys = 32 * 1024;

    private Dictionary<string, long> _recent = [];
    private Dictionary<string, long> _older = [];

    /// <summary>Records a change or a gap.</summary>
    /// <returns>False if this revision or a later one was delivered before.</returns>
    public bool TryAdd(string key, long revision)
    {
        if ((_recent.TryGetValue(key, out var last) || _older.TryGetValue(key, out last)) && revision <= last)
            return false;
        if (_recent.Count == GenerationKeys) (_older, _recent) = (_recent, []);
        _recent[key] = revision;
        return true;
    }

    /// <summary>Records an event.</summary>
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

    /// <summary>Forgets everything, because the receiver discards what it knows.</summary>
    public void Clear() => (_older, _recent) = ([], []);
}
