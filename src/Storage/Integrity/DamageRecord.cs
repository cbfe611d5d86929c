namespace OrleansKv.Storage;

/// <summary>Remembers the first corruption that a running store finds, and records it on disk.</summary>
internal sealed class DamageRecord(string folder, SyncMark mark, FileCheck files)
{
    private volatile string? _first;

    /// <summary>The message of the first corruption found; null if there was none.</summary>
    public string? First => _first;

    /// <summary>
    /// Durably records corruption before the caller throws, so that this disk cannot vote after a restart, even if that
    /// start does not read the damaged data.
    /// </summary>
    /// <returns>The exception to throw.</returns>
    public StoreException Recorded(StoreException damage)
    {
        // RocksDB opens files by path, so it may have read another folder. That says nothing about this store.
        if (files.IsMoved) return StoreErrors.Moved(folder, damage);
        if (Interlocked.CompareExchange(ref _first, damage.Message, null) is not null) return damage;
        try
        {
            mark.RecordLoss(damage.Message);
            return damage;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or ObjectDisposedException)
        {
            return StoreErrors.NotRecorded(folder, damage, e);
        }
    }
}
