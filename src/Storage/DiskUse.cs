namespace OrleansKv.Storage;

/// <summary>The use of a disk, in bytes.</summary>
public readonly record struct DiskUse(long StoreBytes, long FreeBytes, long DiskBytes)
{
    /// <summary>The temporary disk space that the next compaction of level 0 needs.</summary>
    internal long MergeBytes { get; init; }

    internal bool IsCompacting { get; init; }
}
