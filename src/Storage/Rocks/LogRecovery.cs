using OrleansKv.Consensus.Binary;

namespace OrleansKv.Storage;

/// <summary>
/// Completes a database that has just been opened with the commits that only its write-ahead log has.
/// </summary>
internal static class LogRecovery
{
    /// <summary>Reads those commits into memory, for a database that is opened read-only.</summary>
    /// <returns>The metadata as of the last readable commit, with any sign of lost ones.</returns>
    /// <exception cref="CodecException">A meta row is damaged or missing.</exception>
    public static StoredMeta Read(string folder, RocksDatabase database, LoggedRows rows, bool isSalvage = false)
    {
        var flushed = MetaRow.Load(database);
        if (flushed.State.Level < DiskLevels.WriteAheadLog) return flushed;
        var fault = Replay(new(folder) { SkipsUnreadablePages = isSalvage }, flushed, rows.Apply);
        var meta = MetaRow.Load(database, logged: rows.Meta);

        // A clean stop flushes every commit, so the log is not needed after one.
        var isNeeded = meta.State.Commits > flushed.State.Commits || !WasStoppedCleanly(folder, flushed);
        return meta with { LogFault = isNeeded ? fault : null };
    }

    /// <summary>Writes those commits to the database and flushes it, so that the log can be replaced.</summary>
    /// <exception cref="CodecException">A meta row is damaged or missing.</exception>
    public static StoredMeta Apply(string folder, RocksDatabase database)
    {
        var flushed = MetaRow.Load(database);
        if (flushed.State.Level < DiskLevels.WriteAheadLog) return flushed;
        Replay(new(folder), flushed, content =>
        {
            using var batch = new RocksBatch(content);
            database.Write(batch, isLogged: false);
        });
        database.Flush();
        return MetaRow.Load(database);
    }

    /// <summary>Whether the sync mark proves that the node stopped cleanly after this commit.</summary>
    public static bool WasStoppedCleanly(string folder, StoredMeta meta)
    {
        try
        {
            return SyncMark.ShowsCleanStopAt(folder, meta.Identity.DiskId, meta.State.Commits);
        }
        catch (FileNotFoundException)
        {
            return false;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw StoreErrors.NotWritable(folder, e);
        }
    }

    private static LogFault? Replay(LogFolder folder, StoredMeta flushed, Action<ReadOnlySpan<byte>> apply) =>
        LogReplay.Run(folder, flushed.Identity.DiskId, flushed.State.Commits, apply);
}
