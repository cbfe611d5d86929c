namespace OrleansKv.Storage;

/// <summary>
/// Watches the free space of the disk under a store, and the size of the store. Below the reserve, or above the quota,
/// values are refused while deletes are still accepted, so that an operator can always make room. A quota refuses
/// nothing but values: the space that deletes and compactions need is on the disk.
/// </summary>
/// <param name="use">The size of the store, and the free space and size of its disk, in bytes.</param>
/// <param name="ballast">Null: the reserve is not protected from other programs.</param>
internal sealed class DiskReserve(StoreOptions options, Func<DiskUse> use, Ballast? ballast = null)
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(100);

    private readonly Lock _lock = new();
    private volatile int _room;
    private long _reserve;
    private long _spare;
    private long _left = long.MaxValue;
    private long _measuredAt;
    private volatile bool _isMeasured;
    private long _writtenSince;

    /// <summary>The room on the disk, at most 0.1 s old, or a sixteenth of the reserve in written bytes.</summary>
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
    /// Bytes that a compaction may use on the disk for a while. It leaves the reserve free or, on a nearly full disk,
    /// an eighth of it for commits. On such a disk it is also limited to the size of the ballast, because another
    /// program may keep filling the disk while the compaction runs.
    /// </summary>
    public long Spare
    {
        get
        {
            Measure();
            return Volatile.Read(ref _spare);
        }
    }

    /// <summary>Bytes by which the store may still grow, with the reserve; as fresh as <see cref="Room"/>.</summary>
    public long Left
    {
        get
        {
            _ = Room;
            return Volatile.Read(ref _left);
        }
    }

    /// <summary>Whether the disk is nearly full, and has lost more room than an idle node takes meanwhile.</summary>
    /// <param name="left">An earlier <see cref="Left"/>.</param>
    public bool HasShrunkSince(long left) => Room != DiskRoom.Ample && Left < left - (Volatile.Read(ref _reserve) / 16);

    /// <summary>
    /// Whether the disk is losing its last room. It is true a little sooner than <see cref="HasShrunkSince"/>, before
    /// values are refused.
    /// </summary>
    public bool IsRunningOutSince(long left)
    {
        var (now, reserve) = (Left, Volatile.Read(ref _reserve));
        return now < Math.Min(2 * reserve, left - (reserve / 4));
    }

    /// <summary>Counts what a commit wrote.</summary>
    public void Wrote(long bytes)
    {
        if (Interlocked.Add(ref _writtenSince, bytes) > Volatile.Read(ref _reserve) / 16) Measure();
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
            // A merge in progress had room when it began, and needs no ballast.
            var usable = now.IsCompacting ? now.FreeBytes : Unclaimed(now);
            if (ballast?.Adjust(usable, surplus: Unclaimed(now) - _reserve) == true) now = use();
            var (free, unclaimed) = (now.FreeBytes, Unclaimed(now));
            var left = options.QuotaBytes is { } quota ? Math.Min(free, _reserve + quota - now.StoreBytes) : free;
            var forValues = Math.Min(left, unclaimed);
            _room = (int)(IsBelow(free, 2, DiskRoom.Exhausted) ? DiskRoom.Exhausted
                : IsBelow(forValues, 6, DiskRoom.Full) ? DiskRoom.Full
                : IsBelow(forValues, 8, DiskRoom.Low) ? DiskRoom.Low
                : DiskRoom.Ample);
            Volatile.Write(ref _left, left);
            var kept = _room == (int)DiskRoom.Ample ? _reserve : _reserve / 8;
            var spare = Math.Max(0, Math.Min(free, Math.Max(left, _reserve)) - kept);
            Volatile.Write(ref _spare, IsBelow(unclaimed, 8, DiskRoom.Low) ? Math.Min(spare, _reserve / 2) : spare);

            // What was refused is accepted again only with an eighth more, or it would change at every commit.
            bool IsBelow(long bytes, int eighths, DiskRoom room) =>
                bytes < _reserve * (eighths + (_room >= (int)room ? 1 : 0)) / 8;
        }
    }

    /// <summary>
    /// The free space without what the next merge needs beyond the reserve. Without that room, commits stall for good.
    /// </summary>
    /// <remarks>Values stop at three quarters of the reserve, where the merge and four memtables must fit.</remarks>
    private long Unclaimed(DiskUse now) => now.MergeBytes == 0
        ? now.FreeBytes
        : now.FreeBytes - Math.Max(0, now.MergeBytes + (4 * options.MemtableBytes) - (_reserve * 3 / 4));
}
