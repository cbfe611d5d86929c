using OrleansKv.Storage;

namespace OrleansKv.Replication.Replicas;

/// <summary>
/// Iterates over a store's rows in change-number order, up to a limit that the caller raises over time. Rows read
/// beyond the limit are buffered, because finding them may have meant skipping millions of erased rows. So a row may
/// have changed again by the time it is returned.
/// </summary>
internal sealed class ChangeCursor(IAcceptorStore store)
{
    private const int Page = 1000;

    private readonly Queue<ChangedKey> _ahead = new();

    /// <summary>The change number up to which the store was read.</summary>
    private long _read;
    private long _position;

    /// <summary>The change number up to which all rows have been returned. Thread-safe.</summary>
    public long Position => Volatile.Read(ref _position);

    /// <summary>Takes the next row whose change number is within the limit.</summary>
    /// <param name="limit">A change number that the store has reached.</param>
    /// <returns>False if no row is left up to the limit.</returns>
    public bool TryTake(long limit, out ChangedKey row)
    {
        if (_ahead.Count == 0 && _read < limit) ReadPage();
        var isFound = _ahead.TryPeek(out row) && row.Change <= limit;
        Volatile.Write(ref _position, isFound ? _ahead.Dequeue().Change : limit);
        return isFound;
    }

    private void ReadPage()
    {
        var last = store.LastChange;
        var page = store.Changes(_read, Page);
        foreach (var row in page) _ahead.Enqueue(row);
        if (page.Count > 0) _read = page[^1].Change;
        if (page.Count < Page) _read = Math.Max(_read, last);
    }
}
