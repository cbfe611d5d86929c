namespace OrleansKv.Storage;

/// <summary>The use of a disk, in bytes.</summary>
public readonly record struct DiskUse(long StoreBytes, long FreeBytes, long DiskBytes)
{
    /// <summary>What the next compaction of new rows writes before it frees as much.</summary>
    internal long MergeBytes { get; init; }

    internal bool IsCompacting { get; init; }
}
