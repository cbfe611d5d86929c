using OrleansKv.Redis.Wire;

namespace OrleansKv.Redis.Commands;

/// <summary>
/// The cursors of SCAN. Clients parse a cursor as a number, and no number holds a key, so the node remembers the key.
/// When there are too many, the oldest is forgotten (FIFO). Those that have been used are counted apart, so that a
/// long scan does not push out the cursors with which others are about to continue.
/// </summary>
internal sealed class ScanCursors(OperationIdAllocator ids)
{
    /// <summary>Cursors stay below 2^53, where JavaScript's numbers are exact.</summary>
    private const long Half = 1L << 52;

    private readonly Lock _gate = new();
    private readonly Dictionary<long, LinkedListNode<Position>> _positions = [];
    private readonly LinkedList<Position> _unused = new();
    private readonly LinkedList<Position> _used = new();

    /// <summary>Begins at random, so that a cursor of another node or of an earlier start is not mistaken.</summary>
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

    /// <param name="key">Null: the scan is complete.</param>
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
