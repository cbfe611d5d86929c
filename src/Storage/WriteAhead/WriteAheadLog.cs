namespace OrleansKv.Storage;

/// <summary>
/// Makes commits durable until the database has flushed them. It writes two segment files in turn, and overwrites each
/// in place. Thread-safe. docs/internals/storage.md explains the design.
/// </summary>
/// <exception cref="StoreException">Thrown by every member: the disk has failed, or the folder was moved.</exception>
internal sealed class WriteAheadLog : IDisposable
{
    /// <summary>
    /// The age of a lap from which flushed records are removed. A busier log overwrites them sooner by itself.
    /// </summary>
    internal static readonly TimeSpan SlowLap = TimeSpan.FromSeconds(10);

    /// <summary>How long a check waits for a commit on a slow disk. That commit checks its own segment.</summary>
    private static readonly TimeSpan LongestWait = TimeSpan.FromMilliseconds(100);

    private readonly ILogFolder _folder;
    private readonly ILoggedDatabase _database;
    private readonly LogSettings _settings;

    /// <summary>
    /// Guards the next seven fields. Held from the write of a record until the database has its commit.
    /// </summary>
    private readonly Lock _gate = new();
    private LogSegment _current;
    private LogSegment _previous;
    private long _lastCommit;
    private long _lapBegan;

    /// <summary>Whether the flush of the previous segment's commits could not be started yet.</summary>
    private bool _isFlushDue;
    private bool _wasRepaired;

    /// <summary>Why a repair has failed after it had closed the segments. The log is unusable then.</summary>
    private StoreException? _failure;

    /// <summary>The lap and the offset up to which <see cref="Check"/> has verified all records.</summary>
    private (Lap Lap, long End) _verified;

    /// <summary>
    /// Creates an empty log. The database must have flushed all commits of the log that it replaces.
    /// </summary>
    /// <param name="lastCommit">The number of the last commit before the log's first.</param>
    public WriteAheadLog(ILogFolder folder, ILoggedDatabase database, LogSettings settings, long lastCommit)
    {
        _folder = folder;
        _database = database;
        _settings = settings;
        _lastCommit = lastCommit;
        (_current, _previous) = CreateSegments();
    }

    /// <summary>The approximate size of the log's files. Safe on any thread, and never waits.</summary>
    public long Bytes => _current.Length + _previous.Length;

    /// <summary>Makes the next commit durable, and then has the database apply it.</summary>
    /// <param name="batch">The commit's write batch, which ends with a checksum.</param>
    public void Commit(long number, ReadOnlySpan<byte> batch, Action apply)
    {
        lock (_gate)
        {
            if (_failure is not null) throw _failure;
            if (!_current.HasRoomFor(batch.Length)) Switch();
            if (!_current.TryAppend(number, batch))
            {
                Repair();
                if (!_current.TryAppend(number, batch)) throw _folder.Lost(_current.Name);
            }
            apply();
            _lastCommit = number;
            if (_isFlushDue) _isFlushDue = !_database.TryStartFlush();
        }
    }

    /// <summary>
    /// Repairs a log that was deleted, truncated or altered, and removes flushed records. Call it every few seconds,
    /// from one thread at a time.
    /// </summary>
    /// <param name="mayFlush">False if the disk is too full for a flush that no repair needs.</param>
    /// <returns>Whether the log was repaired since the previous call, here or by a commit.</returns>
    public bool Check(bool mayFlush = true)
    {
        if (!_gate.TryEnter(LongestWait)) return false;
        ILogFile file;
        (Lap Lap, long End) written;
        bool wasRepaired;
        try
        {
            if (_failure is not null) throw _failure;
            if (_current is not { IsIntact: true, HasItsHeaders: true }) Repair();
            if (_previous is not { IsIntact: true, HasItsHeaders: true }) Repair();
            if (_settings.Time.GetElapsedTime(_lapBegan) >= SlowLap) RemoveFlushedRecords(mayFlush);
            file = _current.File;
            written = (_current.Lap, _current.End);
            wasRepaired = _wasRepaired;
            _wasRepaired = false;
        }
        finally
        {
            _gate.Exit();
        }
        if (VerifyNewRecords(file, written)) return wasRepaired;
        lock (_gate)
        {
            if (_current.Lap != written.Lap) return wasRepaired; // it was overwritten while it was read
            Repair();
            _wasRepaired = false;
            return true;
        }
    }

    /// <summary>Removes all records, and returns their space to the disk.</summary>
    /// <param name="flushes">Whether to flush the database first. Otherwise unflushed records keep the log as it
    /// is.</param>
    public void Empty(bool flushes)
    {
        lock (_gate)
        {
            if (_failure is not null) throw _failure;
            if (_database.FlushedCommit < _lastCommit)
            {
                if (!flushes) return;
                Flush();
            }
            _previous.Clear(NewLap(_lastCommit));
            _current.Clear(NewLap(_lastCommit));
            _isFlushDue = false;
        }
    }

    public void Dispose()
    {
        lock (_gate)
        {
            _current.Dispose();
            _previous.Dispose();
        }
    }

    /// <summary>Continues in the other segment, and starts the flush that will free this one.</summary>
    private void Switch()
    {
        _folder.ThrowIfMoved();

        // The new lap invalidates the segment's records, so each of them must be durable without it.
        if (_database.FlushedCommit < _previous.LastCommit) Flush();
        _previous.Begin(NewLap(_lastCommit));
        (_current, _previous) = (_previous, _current);
        _lapBegan = _settings.Time.GetTimestamp();
        _isFlushDue = !_database.TryStartFlush();
    }

    /// <summary>
    /// Takes one step toward a log without flushed records, which may hold purged values. Only the previous segment is
    /// cleared, so that no commit has to wait for a flush. A switch makes the current one the next to be cleared.
    /// </summary>
    private void RemoveFlushedRecords(bool mayFlush)
    {
        var flushed = _database.FlushedCommit;
        if (_previous.Length == SegmentFormat.EmptyBytes)
        {
            if (mayFlush && (_current.HasRemains || (_current.HasRecords && flushed > _current.Lap.After))) Switch();
        }
        else if (flushed >= _previous.LastCommit)
        {
            _previous.Clear(NewLap(flushed));
        }
        else if (mayFlush && _isFlushDue)
        {
            _folder.ThrowIfMoved();
            _isFlushDue = !_database.TryStartFlush();
        }
    }

    /// <summary>Replaces both segments. No commit is lost, because the database still has them all in memory.</summary>
    private void Repair()
    {
        Flush();
        _current.Dispose(); // Windows cannot replace an open file
        _previous.Dispose();
        try
        {
            (_current, _previous) = CreateSegments();
        }
        catch (StoreException e)
        {
            _failure = e;
            throw;
        }
        _isFlushDue = false;
        _wasRepaired = true;
    }

    private void Flush()
    {
        _folder.ThrowIfMoved(); // the database creates its files by their paths
        _database.Flush();
    }

    private (LogSegment Current, LogSegment Previous) CreateSegments()
    {
        _lapBegan = _settings.Time.GetTimestamp();
        var current = Create(SegmentFormat.Names[0]);
        try
        {
            return (current, Create(SegmentFormat.Names[1]));
        }
        catch
        {
            current.Dispose();
            throw;
        }

        LogSegment Create(string name) => new(_folder, name, NewLap(_lastCommit), _settings.SegmentBytes);
    }

    private Lap NewLap(long after) => new(_settings.Disk, after, _settings.NewSalt());

    /// <summary>
    /// Verifies the records since the previous call. Outside the lock, because it may read megabytes.
    /// </summary>
    private bool VerifyNewRecords(ILogFile file, (Lap Lap, long End) written)
    {
        var from = _verified.Lap == written.Lap ? _verified.End : SegmentFormat.FirstRecord;
        _verified = written;
        try
        {
            return new SegmentReader(file, written.Lap).Verify(from, written.End);
        }
        catch (ObjectDisposedException)
        {
            return true; // a commit has replaced the file meanwhile
        }
    }
}

/// <param name="Disk">The id of the store's disk, which the log names so that it cannot be mistaken for
/// another's.</param>
/// <param name="SegmentBytes">The usual largest size of each of the two files.</param>
/// <param name="NewSalt">Draws the salt of a lap, which no client may be able to guess.</param>
internal sealed record LogSettings(Guid Disk, long SegmentBytes, TimeProvider Time, Func<UInt128> NewSalt);
