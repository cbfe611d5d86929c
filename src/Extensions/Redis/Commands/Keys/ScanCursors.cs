using OrleansKv.Redis.Wire;

namespace OrleansKv.Redis.Commands;

/// <summary>
/// Maps SCAN cursors to the keys at which they continue, since clients require a cursor to be a number. The oldest are
/// evicted first. Used and unused cursors have separate limits, so that one long scan does not evict the cursors that
/// other clients still need.
/// </summary>
internal sealed class ScanCursors(OperationIdAllocator ids)
{
    /// <summary>
    /// The range of the random first cursor. It keeps cursors below 2^53, where JavaScript's numbers are exact.
    /// </summary>
    private const long Half = 1L << 52;

    private readonly Lock _gate = new();
    private readonly Dictionary<long, LinkedListNode<Position>> _positions = [];
    private readonly LinkedList<Position> _unused = new();
    private readonly LinkedList<Position> _used = new();

    /// <summary>
    /// The last cursor issued. It starts at random, so that cursors from another node or an earlier process are
    /// rejected.
    /// </summary>
    private long _last = 1 + (long)((ids.Next().High >> 8) % Half);

    /// <returns>The last key of the previous page; null at the beginning.</returns>
    public string? After(long cursor)
    {
        if (cursor == 0) return null;
        lock (_gate)
        {
            if (!_positions.TryGetValue(cursor, out var found))
                throw new CommandException(
                    "ERR invalid cursor: it is from another node, or too old; begin again with 0, at one node");
            found.List!.Remove(found);
            Keep(_used, found);
            return found.Value.Key;
        }
    }

    /// <summary>Issues a cursor that continues after a key.</summary>
    /// <param name="key">The last key of the page; null if the scan is complete, which gives the cursor 0.</param>
    public long Next(string? key)
    {
        if (key is null) return 0;
        lock (_gate)
        {
            Keep(_unused, _positions[++_last] = new(new(_last, key)));
            return _last;
        }
    }

    private void Keep(LinkedList<Position> byAge, LinkedListNode<Position> position)
    {
        byAge.AddLast(position);
        if (byAge.Count <= RedisLimits.Cursors) return;
        _positions.Remove(byAge.First!.Value.Cursor);
        byAge.RemoveFirst();
    }

    private sealed record Position(long Cursor, string Key);
}
