using System.ComponentModel.DataAnnotations;

namespace OrleansKv.Hosting.Options;

/// <summary>
/// The "disk" section of the cluster file: the space limits at which values are refused, the cache size, and the rates
/// of background verification and catch-up.
/// </summary>
/// <param name="ReserveMiB">
/// The disk space to keep free, 1 to 1,048,576 MiB. Default: 256, or 5% of a disk smaller than 5 GiB.
/// </param>
/// <param name="QuotaMiB">The maximum size of the store of one node, 16 to 1,048,576 MiB. Default: no quota.</param>
/// <param name="ScrubMiBPerSecond">
/// The rate at which a node reads its disk to find damage, 1 to 1,024 MiB/s; 0: off. Default 4: a tenth of what a slow
/// disk can do, and 340 GiB a day.
/// </param>
/// <param name="VerifyMiBPerSecond">
/// The rate at which each replica reads to be compared with the others, about once a day, 1 to 1,024 MiB/s; 0: off.
/// Default 4.
/// </param>
/// <param name="CatchUpRecordsPerSecond">
/// The rate at which a node fetches the records that it has missed, or fills a new disk: 100 to 1,000,000 per second,
/// or 0 for no limit. Each full 16 KiB of a value counts as another record. By default there is no limit, but catch-up
/// pauses while clients keep the node busy.
/// </param>
/// <param name="CacheMiB">
/// Memory for all caches of a node, 16 to 1,048,576 MiB. Default: an eighth of what .NET may use, which follows the
/// limit of a container, but at most 1,024.
/// </param>
internal sealed record DiskOptions(
    [property: OptionRange(1, DiskOptions.Highest, "MiB")]
    [property: DisplayFormat(NullDisplayText = "256 MiB, or 5% of a disk smaller than 5 GiB")]
    int? ReserveMiB = null,
    [property: OptionRange(16, DiskOptions.Highest, "MiB"), DisplayFormat(NullDisplayText = "no quota")]
    int? QuotaMiB = null,
    [property: OptionRange(1, DiskOptions.Fastest, "MiB/s", Zero = "no scrub")]
    int ScrubMiBPerSecond = 4,
    [property: OptionRange(1, DiskOptions.Fastest, "MiB/s", Zero = "no comparison")]
    int VerifyMiBPerSecond = 4,
    [property: OptionRange(100, 1_000_000, "records per second", Zero = "no bound")]
    [property: DisplayFormat(NullDisplayText = "adapts to the load")]
    int? CatchUpRecordsPerSecond = null,
    [property: OptionRange(DiskOptions.SmallestCache, DiskOptions.Highest, "MiB")]
    [property: DisplayFormat(NullDisplayText = "an eighth of the memory, at most 1,024 MiB")]
    int? CacheMiB = null)
{
    public const int Highest = 1024 * 1024;
    public const int SmallestCache = 16;

    /// <summary>
    /// The cap on the default cache size, in MiB. The machine may have other work, and its page cache holds the same
    /// data more compactly.
    /// </summary>
    private const int LargestDefaultCache = 1024;
    private const int Fastest = 1024;

    public long ScrubBytes => ScrubMiBPerSecond * 1024L * 1024;

    public long VerifyBytes => VerifyMiBPerSecond * 1024L * 1024;

    public long? ReserveBytes => ReserveMiB * 1024L * 1024;

    public long? QuotaBytes => QuotaMiB * 1024L * 1024;

    public long CacheBytes => CacheBytesWith(MemoryLimit.HeapBytes);

    /// <summary>Returns the cache size in bytes: as configured, or else derived from the available memory.</summary>
    /// <param name="memory">Bytes that .NET may use.</param>
    public long CacheBytesWith(long memory) =>
        (CacheMiB ?? Math.Clamp((memory / 8) >> 20, SmallestCache, LargestDefaultCache)) << 20;
}
