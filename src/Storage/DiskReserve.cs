namespace OrleansKv.Storage;

/// <summary>How much a store may still grow.</summary>
public enum DiskRoom
{
    /// <summary>There is room.</summary>
    Ample,

    /// <summary>The reserve has been reached: this node reports it, and clients' values are refused.</summary>
    Low,

    /// <summary>A quarter of the reserve is used: the acceptor refuses new values too.</summary>
    Full,

    /// <summary>
    /// Three quarters of the reserve are used: the acceptor refuses deletes too, until compaction has made room. What
    /// is left is for that, for clears and for promises.
    /// </summary>
    Exhausted,
}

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

    /// <summary>Measured at most a tenth of a second, or a sixteenth of the reserve in commits, ago.</summary>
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

    /// <summary>The same a little sooner, before values are refused.</summary>
    public bool IsRunningOutSince(long left)
    {
        var (now, reserve) = (Left, Volatile.Read(ref _reserve));
        return now < Math.Min(2 * reserve, left - (reserve / 4));
    }

    /// <summary>The reserve on a disk of this size.</summary>
    public static long Of(StoreOptions options, long diskBytes) =>
        options.ReserveBytes ?? StoreOptions.DefaultReserve(diskBytes);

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
            _reserve = Of(options, now.DiskBytes);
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

/// <summary>The use of a disk, in bytes.</summary>
public readonly record struct DiskUse(long StoreBytes, long FreeBytes, long DiskBytes)
{
    /// <summary>What the next compaction of new rows writes before it frees as much.</summary>
    internal long MergeBytes { get; init; }

    internal bool IsCompacting { get; init; }
}

/// <summary>
/// A part of the reserve, allocated in a file: other programs may fill the disk, but not use this space. It is released
/// when the disk is full, so that the store can still write deletes and be opened.
/// </summary>
/// <remarks>
/// A file system that cannot allocate space in advance has an empty file, which is of no use and does no harm.
/// </remarks>
internal sealed class Ballast(string folder, long bytes)
{
    public const string FileName = "store.ballast";

    private readonly string _path = Path.Combine(folder, FileName);
    private bool _isHeld = File.Exists(Path.Combine(folder, FileName));
    private bool _isWhole; // a file of an earlier start may have been allocated for a smaller reserve

    /// <summary>Releases the file, or allocates it again, according to the free space.</summary>
    /// <param name="surplus">Free bytes that neither the reserve nor a merge needs.</param>
    /// <returns>Whether the free space has changed.</returns>
    public bool Adjust(long freeBytes, long surplus)
    {
        if (surplus >= 2 * bytes && !(_isHeld && _isWhole)) Allocate();
        else if (_isHeld && freeBytes < bytes) Release();
        else return false;
        return true;
    }

    private void Release()
    {
        try
        {
            File.Delete(_path);
            _isHeld = false;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // It is tried again at the next measurement; the store itself reports a disk that fails.
        }
    }

    private void Allocate()
    {
        try
        {
            new FileStream(_path, new FileStreamOptions
            {
                Mode = FileMode.Create,
                Access = FileAccess.Write,
                PreallocationSize = bytes,
            }).Dispose();
            _isHeld = _isWhole = true;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            Release();
        }
    }
}
