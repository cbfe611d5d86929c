namespace OrleansKv;

/// <summary>
/// Scales a node's default budgets to its heap, which is three quarters of the container's or the machine's memory.
/// </summary>
internal static class MemoryLimit
{
    /// <summary>The heap of a container of 512 MiB. Below it, the smallest budgets no longer fit.</summary>
    public const long NeededHeapBytes = 384 << 20;

    /// <summary>The part of the heap that no budget covers: the node itself, and room for the collector.</summary>
    private const long BaseBytes = 128 << 20;

    /// <summary>About the sum of all budgets at their full size.</summary>
    private const long FullBudgetBytes = 1024 << 20;

    /// <summary>
    /// The memory that the heap may use, as of the start of the process. Without a limit, .NET reports all of the
    /// machine's memory, so this leaves the same quarter for code and RocksDB as .NET does in a container.
    /// </summary>
    public static long HeapBytes { get; } = GC.GetConfigurationVariables()["GCHeapHardLimit"] is 0L
        ? GC.GetGCMemoryInfo().TotalAvailableMemoryBytes / 4 * 3
        : GC.GetGCMemoryInfo().TotalAvailableMemoryBytes;

    /// <summary>
    /// The fraction of each default budget that this process gets. It is at least a quarter, with which the largest
    /// transaction still fits into every queue.
    /// </summary>
    public static double Share { get; } = Math.Clamp((double)(HeapBytes - BaseBytes) / FullBudgetBytes, 0.25, 1);

    /// <summary>The memory beyond what all budgets need at their full size; zero if there is none.</summary>
    public static long SpareBytes { get; } = Math.Max(HeapBytes - BaseBytes - FullBudgetBytes, 0);
}
