namespace OrleansKv.Storage;

/// <summary>
/// Notices that the current write-ahead log was deleted, replaced or truncated, and then replaces it. No commit is lost
/// by that, because the memtables hold everything that the log held. Thread-safe.
/// </summary>
internal sealed class LogGuard : IDisposable
{
    /// <summary>How often to look for the current log: RocksDB may rotate and delete it during an attempt.</summary>
    private const int Attempts = 3;

    private readonly RocksDatabase _database;
    private readonly Action _throwIfMoved;

    /// <summary>Guards the next three fields. Also held during a replacement, so that commits wait for it.</summary>
    private readonly Lock _gate = new();
    private LogTail _log;
    private bool _hasReplaced;

    /// <summary>Whether a commit could not be checked, so that the log's end is unknown.</summary>
    private bool _hasSkipped;

    /// <summary>The log and the offset up to which <see cref="Check"/> has verified all records.</summary>
    private (string? Path, long End) _verified;

    /// <param name="throwIfMoved">Called before a replacement, which must not write into another folder.</param>
    /// <exception cref="StoreException">The log is missing.</exception>
    public LogGuard(string folder, RocksDatabase database, Action throwIfMoved)
    {
        _database = database;
        _throwIfMoved = throwIfMoved;
        _log = OpenCurrent(LogTail.OpenAtEnd) ?? throw StoreErrors.FilesMissing(folder, "A file store/*.log");
    }

    /// <summary>Makes sure that the next commit goes to a log in the store's folder.</summary>
    /// <exception cref="StoreException">The folder was moved, or the log could not be replaced.</exception>
    public void BeforeCommit()
    {
        lock (_gate)
        {
            if (!_log.IsGoneFromPath) return; // then its folder is in place too
            _throwIfMoved();
            try
            {
                if (!TryFollow()) Replace();
            }
            catch (Exception e) when (IsInconclusive(e))
            {
                // The next commit or check tries again.
            }
        }
    }

    /// <summary>
    /// Makes sure that a restart would replay the commit that was just synced. Usually this takes one small read from
    /// the page cache.
    /// </summary>
    /// <param name="batchBytes">The size of the commit's write batch.</param>
    /// <exception cref="StoreException">The log could not be replaced.</exception>
    public void AfterCommit(long batchBytes)
    {
        lock (_gate)
        {
            try
            {
                if (_hasSkipped) Resume();
                else Confirm(batchBytes);
                _hasSkipped = false;
            }
            catch (Exception e) when (IsInconclusive(e))
            {
                _hasSkipped = true;
            }
        }
    }

    /// <summary>
    /// Checks the log even if the store is idle, and verifies the checksums of the records since the previous call. For
    /// one thread at a time; it may run concurrently with commits.
    /// </summary>
    /// <returns>Whether a log was replaced since the previous call, here or by a commit.</returns>
    public bool Check()
    {
        (string Path, long End) log;
        lock (_gate)
        {
            if (!TryFollow()) Replace();
            log = (_log.Path, _log.End);
        }

        // Outside the lock, because this may read megabytes.
        var isIntact = LogCheck.IsIntact(log.Path, log.Path == _verified.Path ? _verified.End : 0, log.End);
        lock (_gate)
        {
            if (!isIntact && _log.Path == log.Path) Replace();
            _verified = log;
            var hasReplaced = _hasReplaced;
            _hasReplaced = false;
            return hasReplaced;
        }
    }

    /// <summary>Rotates the log, and returns once all earlier commits are flushed to SST files.</summary>
    public void Replace()
    {
        lock (_gate)
        {
            _throwIfMoved();
            _database.ReplaceLog();
            _hasReplaced = true;
            TrySwitchTo(OpenCurrent(LogTail.OpenAtStart)); // if that fails, the next check replaces it again
        }
    }

    public void Dispose() => _log.Dispose();

    /// <summary>Whether the error says nothing about the log, such as a lack of file descriptors.</summary>
    private static bool IsInconclusive(Exception e) =>
        e is (IOException and not StoreException) or UnauthorizedAccessException;

    private void Confirm(long batchBytes)
    {
        if (_log.TryAdvance(batchBytes)) return;
        if (!TryFollow())
        {
            Replace();
            return;
        }
        if (_log.TryAdvance(batchBytes)) return;

        // The log was probably rotated again right after the commit. Once its flush ends, the commit is safe anyway.
        if (_log.IsUnused) _database.Flush();
        else Replace();
    }

    private void Resume()
    {
        if (!TrySwitchTo(OpenCurrent(LogTail.OpenAtEnd))) Replace();
    }

    /// <summary>Moves on to the current log if RocksDB has rotated it.</summary>
    /// <returns>False if the known log is damaged, or the current one is missing or has no first record.</returns>
    private bool TryFollow()
    {
        if (!_log.IsIntact) return false;

        // In this order: RocksDB deletes a log only after it has begun the next one.
        var isGone = _log.IsGoneFromPath;
        if (_database.FindCurrentLog() == _log.Path) return !isGone;
        return TrySwitchTo(OpenCurrent(path => path == _log.Path ? null : LogTail.OpenAtStart(path)));
    }

    private bool TrySwitchTo(LogTail? next)
    {
        if (next is null) return false;
        _log.Dispose();
        _log = next;
        return true;
    }

    private LogTail? OpenCurrent(Func<string, LogTail?> open)
    {
        for (var attempt = 0; attempt < Attempts; attempt++)
            if (_database.FindCurrentLog() is { } path && open(path) is { } log)
                return log;
        return null;
    }
}
