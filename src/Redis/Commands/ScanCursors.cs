using OrleansKv.Redis.Wire;

namespace OrleansKv.Redis.Commands;

/// <summary>
/// The cursors of SCAN. Clients parse a cursor as a number, and no number holds a key, so the node remembers the key.
/// When there are too many, the oldest is forgotten (FIFO).
/// </summary>
internal sealed class ScanCursors(OperationIdAllocator ids)
{
    /// <summary>Cursors stay below 2^53, where JavaScript's numbers are exact.</summary>
    private const long Half = 1L << 52;

    private readonly Lock _gate = new();
    private readonly Dictionary<long, LinkedListNode<Position>> _positions = [];
    private readonly LinkedList<Position> _byAge = new();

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
            // The client has received this one. So a long scan does not push out the cursors of others.
            Forget(found.Value.Previous);
            return found.Value.Key;
        }
    }

    /// <param name="key">Null: the scan is complete.</param>
    public long Next(long previous, string? key)
    {
        if (key is null) return 0;
        lock (_gate)
        {
            if (_positions.Count >= RedisLimits.Cursors) Forget(_byAge.First!.Value.Cursor);
            _positions[++_last] = _byAge.AddLast(new Position(_last, previous, key));
            return _last;
        }
    }

    private void Forget(long cursor)
    {
        if (_positions.Remove(cursor, out var position)) _byAge.Remove(position);
    }

    private sealed record Position(long Cursor, long Previous, string Key);
}
