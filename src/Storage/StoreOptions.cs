namespace OrleansKv.Storage;

/// <summary>
/// The cache sizes, disk limits and other settings of one store. The defaults suit a node with a few hundred MiB of
/// free memory.
/// </summary>
internal sealed record StoreOptions
{
    public static readonly StoreOptions Default = new();

    /// <summary>
    /// The cache budget is divided by this number to give the memory for the proposers' saved ballots of idle keys.
    /// That memory is used outside the store.
    /// </summary>
    public const int ShareOfTerms = 8;

    /// <summary>
    /// The cache budget is divided by this number to give the memory for the keys in use and their grains. That memory
    /// is used outside the store.
    /// </summary>
    public const int ShareOfActiveKeys = 8;

    private const long MinReserve = 2 << 20;
    private const long UsualReserve = 64 << 20;
    private const long MaxRowBytes = 32 << 20;

    /// <summary>
    /// The largest table of ballot fingerprints, in bytes. A key's hash has too few bits to address more buckets.
    /// </summary>
    private const long MaxBallotBytes = 1L << 30;

    /// <summary>
    /// The size of the row cache, in bytes. Rows that were read only once take up to a quarter more. Default 16 MiB.
    /// </summary>
    public long CacheBytes { get; init; } = 16 * 1024 * 1024;

    /// <summary>
    /// The maximum number of rows whose ballots are kept in memory as 16-byte fingerprints. The table grows with the
    /// store up to this size. Default 1,572,864, which covers 95% of a million keys.
    /// </summary>
    public int BallotFingerprints { get; init; } = 3 << 19;

    /// <summary>
    /// The size of RocksDB's block cache, in bytes. Default 32 MiB; the operating system's page cache has the rest.
    /// </summary>
    public long BlockCacheBytes { get; init; } = 32 * 1024 * 1024;

    /// <summary>
    /// The size of RocksDB's memtables, in bytes. Default 32 MiB: a start replays that much log in a fraction of a
    /// second, and few versions of a busy key are flushed.
    /// </summary>
    public long MemtableBytes { get; init; } = 32 * 1024 * 1024;

    /// <summary>
    /// The record size from which records go into blob files, which compaction copies only to reclaim space. The price
    /// is a separate disk read for each, even in a scan. Default 2 KiB.
    /// </summary>
    public int BlobBytes { get; init; } = 2048;

    /// <summary>
    /// Free bytes on the disk below which values are refused, so that deletes can still be committed. Null, the
    /// default: 256 MiB or 5% of the disk, whichever is less.
    /// </summary>
    public long? ReserveBytes { get; init; }

    /// <summary>
    /// Whether a part of the reserve is allocated in a file, so that other programs cannot use it up. Default: no.
    /// </summary>
    public bool HasBallast { get; init; }

    /// <summary>The clock that times the measurements of free space. Default: the system clock.</summary>
#pragma warning disable RS0030 // a disk fills in the time of the machine, whatever the time of the protocol is
    public TimeProvider Time { get; init; } = TimeProvider.System;
#pragma warning restore RS0030

    /// <summary>
    /// Called with the percentage done while a store of an older format is converted, on the thread that opens it: 0
    /// before the first step, 100 after the last. An exception ends the conversion, and the next start begins it again.
    /// </summary>
    public Action<int>? Converting { get; init; }

    /// <summary>Bytes of the store's files above which values are refused. Null, the default: no quota.</summary>
    public long? QuotaBytes { get; init; }

    /// <summary>
    /// Scales the options to a disk of this size. RocksDB's background writes must fit into the reserve, since only
    /// they can free space on a full disk; the largest is the merge of four flushed memtables with the first level. A
    /// small reserve on a large disk is treated as larger, or there would be too many files.
    /// </summary>
    /// <remarks>Logs and new files count against a quota, so each gets only a small share of it.</remarks>
    internal StoreOptions ScaledTo(long diskBytes)
    {
        var usual = Math.Min(UsualReserve, Default.ReserveOn(diskBytes));
        var reserve = Math.Max(Math.Max(MinReserve, usual), ReserveOn(diskBytes));
        return this with
        {
            MemtableBytes = Math.Min(MemtableBytes, WithinQuota(reserve / 8, parts: 32)),
            LevelBytes = Math.Min(LevelBytes, WithinQuota(reserve / 4, parts: 4)),
        };
    }

    /// <summary>Limits a size to the quota divided by <paramref name="parts"/>, if there is a quota.</summary>
    internal long WithinQuota(long bytes, int parts) =>
        QuotaBytes is { } quota ? Math.Min(bytes, quota / parts) : bytes;

    /// <summary>The memory that each of the <see cref="BallotFingerprints"/> takes.</summary>
    internal const int FingerprintBytes = 16;

    /// <summary>
    /// The target size, in bytes, of RocksDB's first sorted level, and the size limit of one compaction. Covers keys
    /// and small records.
    /// </summary>
    internal long LevelBytes { get; private init; } = 64 * 1024 * 1024;

    /// <summary>
    /// The size of each of the two files of the write-ahead log, in bytes. The end of a file starts a flush, so it
    /// comes just before the memtables would start another.
    /// </summary>
    internal long LogSegmentBytes => MemtableBytes * 3 / 4;

    /// <inheritdoc cref="Storage.OldLog"/>
    internal OldLog OldLog { get; init; }

    /// <summary>
    /// Whether all readable records of RocksDB's own logs are replayed, even after a damaged record or a missing log.
    /// The result may lack commits in its middle.
    /// </summary>
    internal bool ToleratesLogGaps { get => field || IsSalvage; init; }

    /// <summary>Whether reads use direct I/O, which bypasses the operating system's page cache.</summary>
    internal bool HasDirectReads { get; init; }

    /// <summary>Whether damaged files and records are passed over, so that the rest can be read.</summary>
    internal bool IsSalvage { get; init; }

    /// <summary>
    /// Whether opening a table reads and verifies its index and filter, and keeps them outside the cache. Also turns on
    /// the statistics that <see cref="RocksDatabase.HasMetDamagedBlock"/> needs.
    /// </summary>
    internal bool LoadsIndexes { get; init; }

    /// <summary>For tests: a limit on open files to assume instead of the process's own.</summary>
    internal int? OpenFileLimit { get; init; }

    /// <summary>Whether files are compressed. Tests turn it off to write files as releases up to 0.4 did.</summary>
    internal bool IsCompressed { get; init; } = true;

    /// <summary>
    /// Divides memory among the caches. Rows are objects, which the garbage collector has to copy, so they get little.
    /// </summary>
    public StoreOptions WithCaches(long bytes)
    {
        var memtables = Math.Min(MemtableBytes, bytes / 4);
        var rows = Math.Min(bytes / 8, MaxRowBytes);
        var ballots = Math.Min(bytes / 5, MaxBallotBytes);
        return this with
        {
            MemtableBytes = memtables,
            CacheBytes = rows,
            BallotFingerprints = (int)(ballots / FingerprintBytes),
            BlockCacheBytes = bytes - memtables - rows - ballots - (bytes / ShareOfTerms) - (bytes / ShareOfActiveKeys),
        };
    }

    /// <summary>Returns the bytes to keep free on a disk of this size.</summary>
    internal long ReserveOn(long diskBytes) => ReserveBytes ?? DefaultReserve(diskBytes);

    /// <summary>Returns the default bytes to keep free: 256 MiB or 5% of the disk, whichever is less.</summary>
    public static long DefaultReserve(long diskBytes) => Math.Min(256 << 20, diskBytes / 20);
}
