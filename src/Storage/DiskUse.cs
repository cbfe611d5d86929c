namespace OrleansKv.Storage;

/// <summary>The size of a store, and the free space and total size of its disk, in bytes.</summary>
internal readonly record struct DiskUse(long StoreBytes, long FreeBytes, long DiskBytes)
{
    /// <summary>The temporary disk space that the next compaction of level 0 needs.</summary>
    internal long MergeBytes { get; init; }

    internal bool IsCompacting { get; init; }
}
