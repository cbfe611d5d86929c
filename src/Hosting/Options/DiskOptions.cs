using System.ComponentModel.DataAnnotations;

namespace OrleansKv.Hosting.Options;

/// <summary>
/// The object "disk" of the cluster file: when values are refused because a disk is nearly full, how much of it is kept
/// in memory, and how fast disks are verified and filled in the background.
/// </summary>
/// <param name="ReserveMiB">
/// Free space, 1 to 1,048,576 MiB. Default: 256, or 5% of a disk smaller than 5 GiB.
/// </param>
/// <param name="QuotaMiB">Size of the store of one node, 16 to 1,048,576 MiB. Default: no quota.</param>
/// <param name="ScrubMiBPerSecond">
/// What the scrub reads, 1 to 1,024 MiB/s; 0: off. Default 4: a tenth of what a slow disk can do, and 340 GiB a day.
/// </param>
/// <param name="VerifyMiBPerSecond">
/// What each replica reads to be compared with the others, about once a day, 1 to 1,024 MiB/s; 0: off. Default 4.
/// </param>
/// <param name="CatchUpRecordsPerSecond">
/// Records that a node fetches when it has missed them or has a new disk, 100 to 1,000,000 per second; 0: no bound.
/// Each full 16 KiB of a value counts as one more. Default: no bound, but it rests while clients keep the node busy.
/// </param>
/// <param name="CacheMiB">
/// Memory for all caches of a node, 16 to 1,048,576 MiB. Default: an eighth of what .NET may use, which follows the
/// limit of a container, but at most 1,024.
/// </param>
public sealed record DiskOptions(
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

    /// <summary>The machine may have other work, and its page cache holds the files in less space.</summary>
    private const int LargestDefaultCache = 1024;
    private const int Fastest = 1024;

    public long ScrubBytes => ScrubMiBPerSecond * 1024L * 1024;

    public long VerifyBytes => VerifyMiBPerSecond * 1024L * 1024;

    public long? ReserveBytes => ReserveMiB * 1024L * 1024;

    public long? QuotaBytes => QuotaMiB * 1024L * 1024;

    public long CacheBytes => CacheBytesWith(GC.GetGCMemoryInfo().TotalAvailableMemoryBytes);

    /// <param name="memory">Bytes that .NET may use.</param>
    public long CacheBytesWith(long memory) =>
        (CacheMiB ?? Math.Clamp((memory / 8) >> 20, SmallestCache, LargestDefaultCache)) << 20;
}
