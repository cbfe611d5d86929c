namespace OrleansKv.Storage;

/// <summary>Returns the space of superseded records to the disk, which RocksDB does not do by itself.</summary>
/// <remarks>
/// A compaction starts when superseded records exceed half of the stored bytes plus 64 MiB or, on a nearly full disk,
/// 1/64 plus 1 MiB. The store therefore stays within about twice the size of its live records. With a quota, one also
/// starts when superseded records exceed the remaining quota, so that overwrites alone cannot use it up.
///
/// Each compaction copies the live records out of the oldest 25% of the blob files, which have the fewest. On a nearly
/// full disk it copies as many files as fit into the free space, so that each pass makes room for the next. RocksDB's
/// own blob garbage collection would fill such a disk, or free nothing.
///
/// Files written by release 0.4 or earlier are always copied once, which compresses their records and moves the small
/// ones into SST files.
/// </remarks>
internal sealed class SpaceReclaimer : IDisposable
{
    private const long Slack = 64 << 20;
    private const long LowSlack = 1 << 20;
    private const double OldestShare = 0.25;

    /// <summary>
    /// The most compactions that rewriting the blob files of old releases may take. Each rewrites all levels, so those
    /// files are left alone if the free space would require more.
    /// </summary>
    private const int MaxPasses = 8;

    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan PauseWithoutSuccess = TimeSpan.FromSeconds(30);

    private readonly RocksDatabase _database;
    private readonly CommitLog? _log;
    private readonly DiskReserve _reserve;
    private readonly StoreOptions _options;
    private readonly Action _throwIfMoved;
    private readonly TimeProvider _time;
    private readonly ITimer _timer;
    private readonly Lock _lock = new();
    private long _live;
    private long _shrunkMeanwhile;

    /// <summary>Uncompressed bytes that were superseded since the last compaction began.</summary>
    private long _supersededSince;

    /// <summary>Bytes that were committed since a commit last woke the timer. For the thread that commits.</summary>
    private long _writtenSinceWake;
    private volatile bool _isExact; // otherwise more may be superseded than is known: there was no compaction yet
    private int _isSwept;
    private long? _failedAt; // it returned nothing

    /// <summary>The serial number of the newest snapshot that a due compaction waits for; null if none waits.</summary>
    private long? _awaitedSnapshot;
    private Task _running = Task.CompletedTask;
    private bool _mayHaveOldFiles;
    private bool _isDisposed;

    /// <param name="throwIfMoved">Called before a flush or compaction, which must not write to another folder.</param>
    /// <param name="log">The store's log, whose files count toward a quota too.</param>
    public SpaceReclaimer(
        RocksDatabase database, DiskReserve reserve, StoreOptions options, Action throwIfMoved, CommitLog? log = null)
    {
        _log = log;
        _database = database;
        _reserve = reserve;
        _options = options;
        _throwIfMoved = throwIfMoved;
        _time = options.Time;
        _live = database.LiveBytes;
        _mayHaveOldFiles = _live > Slack;
        _timer = _time.CreateTimer(_ => StartIfDue(), null, Pause, Pause);
    }

    /// <summary>Whether the disk is nearly full and a compaction could free space.</summary>
    public bool IsUrgent => _reserve.Room != DiskRoom.Ample && IsDue();

    /// <summary>The fewest bytes that a compaction must free to be worthwhile.</summary>
    private long SmallestGain => _options.WithinQuota(LowSlack, parts: 64);

    /// <summary>Updates the estimates of live and superseded bytes after a commit.</summary>
    /// <param name="written">Bytes of the records of a commit.</param>
    /// <param name="superseded">Bytes of the records that it replaced or erased.</param>
    public void NoteCommit(long written, long superseded)
    {
        Interlocked.Add(ref _live, written - superseded);
        Interlocked.Add(ref _shrunkMeanwhile, superseded - written);
        Interlocked.Add(ref _supersededSince, superseded);
        if (_options.QuotaBytes is null) return;

        // Clients can fill a small quota between two ticks of the timer.
        _writtenSinceWake += written;
        if (_writtenSinceWake < _reserve.Step || _reserve.Room != DiskRoom.Ample) return;
        _writtenSinceWake = 0;
        _timer.Change(TimeSpan.Zero, Pause);
    }

    /// <summary>Schedules an immediate compaction after a <see cref="Sweep"/>, which leaves little to copy.</summary>
    public void Swept()
    {
        Volatile.Write(ref _live, 0);
        Volatile.Write(ref _isSwept, 1);
        lock (_lock) _failedAt = null;
        _timer.Change(TimeSpan.Zero, Pause); // until then every scan passes the erased rows
    }

    /// <summary>Cancels a compaction in progress, and waits for it to stop.</summary>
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
            if (_isDisposed || !_running.IsCompleted) return;
            try
            {
                _throwIfMoved();

                var emptiesLog = _reserve.IsOnlyOverQuota && _log?.Bytes > SmallestGain;
                var plan = IsPausing() ? null : Plan();
                if (WaitsForSnapshots(isDue: plan is not null)) plan = null;
                if (!emptiesLog && plan is null) return;
                // A thread of its own: it is blocked for as long as the flush and the compaction take.
                _running = Task.Factory.StartNew(
                    () =>
                    {
                        if (emptiesLog) EmptyLog();
                        if (plan is var (share, spare)) Run(share, spare);
                    },
                    CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException)
            {
                // The folder is gone, or the disk cannot be measured. The next commit reports it if it cannot write.
                _failedAt = _time.GetTimestamp();
            }
        }
    }

    /// <summary>
    /// Whether a snapshot that was open when the compaction became due is still open. Later ones do not see the
    /// superseded records, and are not awaited: listings that overlap would otherwise prevent every compaction.
    /// </summary>
    private bool WaitsForSnapshots(bool isDue)
    {
        var last = _awaitedSnapshot ?? _database.LastSnapshot;
        _awaitedSnapshot = isDue && _database.HasSnapshotsUpTo(last) ? last : null;
        return _awaitedSnapshot is not null;
    }

    /// <summary>Whether enough bytes are superseded to justify a compaction. A nearly full disk needs fewer.</summary>
    /// <param name="stored">Bytes of the files that hold the records.</param>
    internal static bool IsWorthwhile(long superseded, long stored, DiskRoom room, long smallestGain = LowSlack) =>
        room == DiskRoom.Ample ? superseded > Slack + (stored / 2) : superseded > smallestGain + (stored / 64);

    private bool IsWorthwhileWhenShort(long superseded) =>
        IsWorthwhile(superseded, _database.RegisterBytes, DiskRoom.Low, SmallestGain);

    /// <summary>
    /// Whether to back off because the last compaction freed nothing, and another would do no better yet.
    /// </summary>
    private bool IsPausing() =>
        _failedAt is { } failed && _time.GetElapsedTime(failed) < PauseWithoutSuccess
        && !(IsDueForQuota() && IsWorthwhileWhenShort(Volatile.Read(ref _supersededSince)));

    /// <returns>The fraction of the files to copy, and the disk space for it; null if nothing is due.</returns>
    private (double Share, long Spare)? Plan()
    {
        // Commits are counted uncompressed, so the estimate of live bytes outgrows the files: cap it at their size.
        // Deletes, also counted uncompressed, then make a compaction due early.
        var excess = Volatile.Read(ref _live) - _database.MemoryBytes - _database.LiveBytes;
        if (excess > 0) Interlocked.Add(ref _live, -excess);
        if (IsDueForQuota()) return (1, _reserve.Spare);
        if (IsDue()) return (_reserve.Room == DiskRoom.Ample ? OldestShare : 1, _reserve.Spare);
        if (!_mayHaveOldFiles || _reserve.Room != DiskRoom.Ample) return null;
        var old = _database.UncompressedShare();
        var spare = _reserve.Spare / 2; // the other half is for clients
        _mayHaveOldFiles = old > 0 && spare * MaxPasses >= _database.RegisterBytes;
        return _mayHaveOldFiles ? (old, spare) : null;
    }

    private bool IsDue()
    {
        var stored = _database.RegisterBytes;
        var room = _reserve.Room;
        if (Volatile.Read(ref _isSwept) == 1 || (room != DiskRoom.Ample && !_isExact)) return true;
        return IsWorthwhile(stored - Volatile.Read(ref _live), stored, room);
    }

    private bool IsDueForQuota()
    {
        var stored = _database.RegisterBytes;
        var superseded = stored - Volatile.Read(ref _live);

        // That estimate misses what was overwritten during a compaction. RocksDB's own compactions correct it later,
        // but a store that is idle or refuses values triggers none. The count since the last compaction may be too
        // high, so below the quota it must reach half of the store, which bounds the cost of needless compactions.
        var counted = Volatile.Read(ref _supersededSince);
        if (_reserve.IsOnlyOverQuota) return IsWorthwhileWhenShort(Math.Max(superseded, counted));
        if (counted > stored / 2) superseded = Math.Max(superseded, Math.Min(counted, stored));
        return superseded > _reserve.QuotaLeft && IsWorthwhileWhenShort(superseded);
    }

    private void EmptyLog()
    {
        try
        {
            _log?.Empty(flushes: true);
        }
        catch (StoreException)
        {
            // The next commit repairs the log, or reports that the disk has failed.
        }
    }

    private void Run(double share, long spare)
    {
        var stored = _database.RegisterBytes;
        Interlocked.Exchange(ref _shrunkMeanwhile, 0);
        Interlocked.Exchange(ref _supersededSince, 0);
        var isSwept = Interlocked.Exchange(ref _isSwept, 0) == 1;
        // With small values, the index of changes takes as much of a quota as the registers do.
        var copied = _database.Compact(share, spare, withChanges: isSwept || _options.QuotaBytes is not null);
        if (copied is not null)
        {
            // Most writes made during the compaction are in files by now. Later compactions find what they replaced.
            Volatile.Write(ref _live, _database.LiveBytes - Math.Max(0, Volatile.Read(ref _shrunkMeanwhile)));
            _isExact = true;
        }
        _mayHaveOldFiles &= copied > 0; // without room, it is tried again after the next start
        var isUseful = copied > 0 || stored - _database.RegisterBytes > SmallestGain;
        _failedAt = isUseful ? null : _time.GetTimestamp();
    }
}
