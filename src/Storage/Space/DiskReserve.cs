namespace OrleansKv.Storage;

/// <summary>
/// Watches the free space of the disk under a store, and the size of the store. Below the reserve, or above the quota,
/// values are refused while deletes are still accepted, so that an operator can always make room. A quota refuses
/// nothing but values: the space that deletes and compactions need is on the disk.
/// </summary>
/// <param name="use">The size of the store, and the free space and size of its disk, in bytes.</param>
/// <param name="ballast">Protects the reserve from other programs; null for no protection.</param>
internal sealed class DiskReserve(StoreOptions options, Func<DiskUse> use, Ballast? ballast = null)
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(100);

    private readonly Lock _lock = new();
    private volatile int _room;
    private volatile DiskRoom _roomOnDisk;
    private volatile DiskRoom _roomInQuota;
    private long _quotaLeft = long.MaxValue;
    private long _reserve;
    private long _spare;
    private long _left = long.MaxValue;
    private long _measuredAt;
    private volatile bool _isMeasured;
    private long _writtenSince;

    /// <summary>
    /// How full the disk or quota is. Measured again after 0.1 s, or after <see cref="Step"/> bytes were written.
    /// </summary>
    /// <remarks>
    /// It does not throw, because requests and pings ask for it. If the folder is gone, the next commit measures again,
    /// and its failure stops the node.
    /// </remarks>
    public DiskRoom Room
    {
        get
        {
            try
            {
                if (!_isMeasured || options.Time.GetElapsedTime(Volatile.Read(ref _measuredAt)) >= Pause) Measure();
            }
            catch (StoreException)
            {
                Volatile.Write(ref _writtenSince, Volatile.Read(ref _reserve));
            }
            return (DiskRoom)_room;
        }
    }

    /// <summary>
    /// The temporary disk space that a compaction may use, in bytes. It leaves the reserve free or, on a nearly full
    /// disk, an eighth of the reserve for commits. On such a disk it is also limited to the size of the ballast file,
    /// because another program may keep filling the disk while the compaction runs.
    /// </summary>
    public long Spare
    {
        get
        {
            Measure();
            return Volatile.Read(ref _spare);
        }
    }

    /// <summary>
    /// The bytes by which the store may still grow, including the reserve. Measured as often as <see cref="Room"/>.
    /// </summary>
    public long Left
    {
        get
        {
            _ = Room;
            return Volatile.Read(ref _left);
        }
    }

    /// <summary>Bytes up to the quota at the last measurement; <see cref="long.MaxValue"/> without a quota.</summary>
    public long QuotaLeft => Volatile.Read(ref _quotaLeft);

    /// <summary>Whether values are refused only because of the quota: the disk itself has room.</summary>
    public bool IsOnlyOverQuota => Room != DiskRoom.Ample && _roomOnDisk == DiskRoom.Ample;

    /// <summary>
    /// The written bytes that trigger a new measurement: a sixteenth of the reserve, or of a smaller quota.
    /// </summary>
    public long Step => options.WithinQuota(Volatile.Read(ref _reserve) / 16, parts: 16);

    /// <summary>
    /// Whether the disk is nearly full, and has lost more space since an earlier measurement than an idle node would
    /// use.
    /// </summary>
    /// <param name="left">An earlier <see cref="Left"/>.</param>
    public bool HasShrunkSince(long left) => Room != DiskRoom.Ample && Left < left - Step;

    /// <summary>
    /// Whether less than twice the reserve is left, and a quarter of the reserve has been used since an earlier
    /// <see cref="Left"/>. Unlike <see cref="HasShrunkSince"/>, this can be true before values are refused.
    /// </summary>
    public bool IsRunningOutSince(long left)
    {
        var now = Left;
        var reserve = Volatile.Read(ref _reserve);
        return now < Math.Min(2 * reserve, left - (reserve / 4));
    }

    /// <summary>Counts a commit's bytes toward the next measurement of the free space.</summary>
    public void Wrote(long bytes)
    {
        if (Interlocked.Add(ref _writtenSince, bytes) > Step) Measure();
    }

    private void Measure()
    {
        lock (_lock)
        {
            _isMeasured = true;
            Volatile.Write(ref _measuredAt, options.Time.GetTimestamp());
            Volatile.Write(ref _writtenSince, 0);
            var now = use();
            _reserve = options.ReserveOn(now.DiskBytes);
            // A running compaction had room when it began, so the ballast file need not be released for it.
            var usable = now.IsCompacting ? now.FreeBytes : FreeAfterCompaction(now);
            if (ballast?.Adjust(usable, surplus: FreeAfterCompaction(now) - _reserve) == true) now = use();
            var free = now.FreeBytes;
            var remaining = FreeAfterCompaction(now);
            _roomOnDisk = IsBelow(free, 2, DiskRoom.Exhausted) ? DiskRoom.Exhausted
                : IsBelow(remaining, 6, DiskRoom.Full) ? DiskRoom.Full
                : IsBelow(remaining, 8, DiskRoom.Low) ? DiskRoom.Low
                : DiskRoom.Ample;
            var left = free;
            if (options.QuotaBytes is { } quota)
            {
                Volatile.Write(ref _quotaLeft, quota - now.StoreBytes);
                _roomInQuota = RoomInQuota();
                left = Math.Min(free, _reserve + _quotaLeft);
            }
            _room = Math.Max((int)_roomOnDisk, (int)_roomInQuota);
            Volatile.Write(ref _left, left);
            Volatile.Write(ref _spare, SpareOf(free));

            // Leaving a state takes an extra eighth of the reserve. Otherwise the state could flip at every commit.
            bool IsBelow(long bytes, int eighths, DiskRoom room) =>
                bytes < _reserve * (eighths + (_roomOnDisk >= room ? 1 : 0)) / 8;
        }
    }

    /// <summary>
    /// How full the quota is. The margins are those of the disk, but shrink with a small quota: if they exceeded it,
    /// not even an empty store would accept values again.
    /// </summary>
    private DiskRoom RoomInQuota()
    {
        var overdraft = options.WithinQuota(_reserve / 4, parts: 4);
        var recovery = options.WithinQuota(_reserve / 8, parts: 32);
        if (_quotaLeft + overdraft < (_roomInQuota >= DiskRoom.Full ? recovery : 0)) return DiskRoom.Full;
        return _quotaLeft < (_roomInQuota >= DiskRoom.Low ? recovery : 0) ? DiskRoom.Low : DiskRoom.Ample;
    }

    private long SpareOf(long free)
    {
        if (_roomOnDisk != DiskRoom.Ample) return Math.Clamp(free - (_reserve / 8), 0, _reserve / 2);
        var kept = _roomInQuota == DiskRoom.Ample ? _reserve : _reserve / 8;
        // A compaction may exceed the quota, or a store that has reached it could never shrink. It needs room for one
        // merge and a few files of large records, however small the reserve is.
        var allowed = Math.Max(_quotaLeft, Math.Max(_reserve, 2 * options.LevelBytes));
        return Math.Clamp(free - kept, 0, allowed);
    }

    /// <summary>
    /// The free space, minus what the next compaction needs beyond the reserve. If that compaction cannot run, commits
    /// stall forever.
    /// </summary>
    /// <remarks>
    /// Values are refused once only three quarters of the reserve are free. The compaction and four memtables must
    /// still fit at that point.
    /// </remarks>
    private long FreeAfterCompaction(DiskUse now) => now.MergeBytes == 0
        ? now.FreeBytes
        : now.FreeBytes - Math.Max(0, now.MergeBytes + (4 * options.MemtableBytes) - (_reserve * 3 / 4));
}
