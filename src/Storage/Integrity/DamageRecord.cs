namespace OrleansKv.Storage;

/// <summary>The first damage that a running store has met.</summary>
internal sealed class DamageRecord(string folder, SyncMark mark)
{
    private volatile string? _first;

    /// <summary>Null while the store has met none.</summary>
    public string? First => _first;

    /// <summary>
    /// Records damage before anything else can depend on it: this disk has no vote at its next start, even if that does
    /// not meet the damage.
    /// </summary>
    /// <returns>The exception to throw.</returns>
    public StoreException Recorded(StoreException damage)
    {
        if (Interlocked.CompareExchange(ref _first, damage.Message, null) is not null) return damage;
        try
        {
            mark.Lose(damage.Message);
            return damage;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or ObjectDisposedException)
        {
            return StoreErrors.NotRecorded(folder, damage, e);
        }
    }
}
