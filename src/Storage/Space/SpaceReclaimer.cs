namespace OrleansKv.Storage;

/// <summary>Returns the space of superseded records to the disk, which RocksDB does not do by itself.</summary>
/// <remarks>
/// The database is compacted when superseded records take more than half of the space that records take, and 64 MiB
/// more; while the disk is nearly full, when they take a 64th and 1 MiB. So the store takes at most about twice what
/// its live records take.
///
/// Each time, live records are copied out of the oldest quarter of their files, where the fewest are left. On a nearly
/// full disk it is as many files as fit into the free space, so that a little space makes more. RocksDB's own
/// collection of blobs would fill such a disk, or free nothing.
///
/// The files that releases up to 0.4 have written are copied once, whatever they hold: that compresses their records,
/// and moves the small ones into the levels.
/// </remarks>
internal sealed class SpaceReclaimer : IDisposable
{
    private const long Slack = 64 << 20;
    private const long LowSlack = 1 << 20;
    private const double OldestShare = 0.25;

    /// <summary>Each rewrites all levels, so old files are left alone on a disk with little room.</summary>
    private const int MaxPasses = 8;

    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan PauseWithoutSuccess = TimeSpan.FromSeconds(30);

    private readonly RocksDatabase _database;
    private readonly DiskReserve _reserve;
    private readonly TimeProvider _time;
    private readonly ITimer _timer;
    private readonly Lock _lock = new();
    private long _live;
    private long _shrunkMeanwhile;
    private volatile bool _isExact; // otherwise more may be superseded than is known: there was no compaction yet
    private int _isSwept;
    private long? _failedAt; // it returned nothing
    private Task _running = Task.CompletedTask;
    private bool _mayHaveOldFiles;
    private bool _isDisposed;

    public SpaceReclaimer(RocksDatabase database, DiskReserve reserve, TimeProvider time)
    {
        (_database, _reserve, _time, _live) = (database, reserve, time, database.LiveBytes);
        _mayHaveOldFiles = _live > Slack;
        _timer = time.CreateTimer(_ => StartIfDue(), null, Pause, Pause);
    }

    /// <summary>The disk is nearly full, and space could be returned.</summary>
    public bool IsUrgent => _reserve.Room != DiskRoom.Ample && IsDue();

    /// <param name="written">Bytes of the records of a commit.</param>
    /// <param name="superseded">Bytes of the records that it replaced or erased.</param>
    public void Count(long written, long superseded)
    {
        Interlocked.Add(ref _live, written - superseded);
        Interlocked.Add(ref _shrunkMeanwhile, superseded - written);
    }

    /// <summary>Nearly all records were erased at once: a compaction is due, and copies little.</summary>
    public void Swept()
    {
        Volatile.Write(ref _live, 0);
        Volatile.Write(ref _isSwept, 1);
        lock (_lock) _failedAt = null;
        _timer.Change(TimeSpan.Zero, Pause); // until then every scan passes the erased rows
    }

    /// <summary>Ends a compaction in progress, and waits for that.</summary>
    public void Dispose()
    {
        lock (_lock) _isDisposed = true;
        _timer.Dispose();
        _database.StopCompacting();
#pragma warning disable RS0030 // a database must not be closed under a compaction, and closing it blocks anyway
        _running.Wait();
#pragma warning restore RS0030
    }

    private void StartIfDue()
    {
        lock (_lock)
        {
            if (_isDisposed || !_running.IsCompleted || _database.HasSnapshots) return;
            if (_failedAt is { } failed && _time.GetElapsedTime(failed) < PauseWithoutSuccess) return;
            try
            {
                if (Plan() is not var (share, spare)) return;
                // A thread of its own: it is blocked for as long as the compaction takes.
                _running = Task.Factory.StartNew(
                    () => Run(share, spare), CancellationToken.None, TaskCreationOptions.LongRunning,
                    TaskScheduler.Default);
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException)
            {
                // The disk cannot be measured. If it cannot be written either, the next commit reports it.
                _failedAt = _time.GetTimestamp();
            }
        }
    }

    /// <param name="stored">Bytes of the files that hold the records.</param>
    internal static bool IsWorthwhile(long superseded, long stored, DiskRoom room) => room == DiskRoom.Ample
        ? superseded > Slack + (stored / 2)
        : superseded > LowSlack + (stored / 64);

    /// <returns>Which share of the files to copy, and the bytes that this may use; null if nothing is due.</returns>
    private (double Share, long Spare)? Plan()
    {
        // Commits are counted uncompressed, so the count outgrows the files. Deletes then make a compaction due early.
        var excess = Volatile.Read(ref _live) - _database.MemoryBytes - _database.LiveBytes;
        if (excess > 0) Interlocked.Add(ref _live, -excess);
        if (IsDue()) return (_reserve.Room == DiskRoom.Ample ? OldestShare : 1, _reserve.Spare);
        if (!_mayHaveOldFiles || _reserve.Room != DiskRoom.Ample) return null;
        var (old, spare) = (_database.UncompressedShare(), _reserve.Spare / 2); // the other half is for clients
        _mayHaveOldFiles = old > 0 && spare * MaxPasses >= _database.RegisterBytes;
        return _mayHaveOldFiles ? (old, spare) : null;
    }

    private bool IsDue()
    {
        var (stored, room) = (_database.RegisterBytes, _reserve.Room);
        if (Volatile.Read(ref _isSwept) == 1 || (room != DiskRoom.Ample && !_isExact)) return true;
        return IsWorthwhile(stored - Volatile.Read(ref _live), stored, room);
    }

    private void Run(double share, long spare)
    {
        var stored = _database.RegisterBytes;
        Interlocked.Exchange(ref _shrunkMeanwhile, 0);
        var copied = _database.Compact(share, spare, withChanges: Interlocked.Exchange(ref _isSwept, 0) == 1);
        if (copied is not null)
        {
            // What was written meanwhile is in files now, for the most part. Later compactions find what it replaced.
            Volatile.Write(ref _live, _database.LiveBytes - Math.Max(0, Volatile.Read(ref _shrunkMeanwhile)));
            _isExact = true;
        }
        _mayHaveOldFiles &= copied > 0; // without room, it is tried again after the next start
        var isUseful = copied > 0 || stored - _database.RegisterBytes > LowSlack;
        _failedAt = isUseful ? null : _time.GetTimestamp();
    }
}
