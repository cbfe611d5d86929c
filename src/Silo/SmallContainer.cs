using System.Runtime;
using System.Runtime.InteropServices;

namespace OrleansKv.Silo;

/// <summary>
/// Keeps a server's garbage within a small container. The budgets bound only the memory that is in use. By itself, .NET
/// fills three quarters of the container before it must collect, and the remaining quarter is too small for the
/// program's code and RocksDB.
/// </summary>
internal static class SmallContainer
{
    /// <summary>The memory outside the heap, without the caches: code, stacks and RocksDB's buffers.</summary>
    private const long NativeBytes = 170 << 20;

    /// <summary>
    /// M_MMAP_THRESHOLD of the GNU C library: larger blocks return to the system when they are freed.
    /// </summary>
    private const int MmapThreshold = -3;
    private const int LargeBlockBytes = 256 << 10;

    /// <summary>Must be called before the heap has grown.</summary>
    public static void Fit()
    {
        if (MemoryLimit.Share >= 1) return;
        ReturnLargeBlocks();

        // During a background collection, a flood of large values fills the heap to its limit. .NET then throws
        // OutOfMemoryException although half of the heap is garbage. A blocking collection of a small heap is short.
        GCSettings.LatencyMode = GCLatencyMode.Batch;

        // A heap that is too small already must not shrink. The node warns about it.
        var heap = MemoryLimit.HeapBytes;
        if (heap < MemoryLimit.NeededHeapBytes) return;
        var container = heap * 4 / 3;
        var caches = heap / 8;
        var room = container - NativeBytes - caches;
        AppContext.SetData("GCHeapHardLimit", (ulong)Math.Min(room, heap));
        GC.RefreshMemoryLimit();

        // The last tenth of the container is a reserve for bursts. A hard limit that excluded it would end the process
        // while that memory was still free.
        var target = room - (container / 10);
        new Thread(() => CollectBelow(target)) { IsBackground = true, Name = "Heap guard" }.Start();
    }

    /// <summary>
    /// Collects garbage before the heap reaches the target size. Waiting for the hard limit is too late: an allocation
    /// that triggers a collection there can still fail afterward, although much memory was freed.
    /// </summary>
    private static void CollectBelow(long target)
    {
        var live = 0L;
        while (true)
        {
            var used = GC.GetTotalMemory(forceFullCollection: false);
            live = Math.Min(live, used);
            if (IsCollectionDue(used, live, target))
            {
                GC.Collect();
                live = GC.GetTotalMemory(forceFullCollection: false);
            }
#pragma warning disable RS0030 // the thread pool may be starved just when this is needed
            Thread.Sleep(used > target / 3 ? 5 : 50);
#pragma warning restore RS0030
        }
    }

    /// <summary>
    /// Whether enough garbage may have built up since the last collection, which left <paramref name="live"/> bytes.
    /// The step has a minimum, because live data near the target would otherwise cause one collection after another.
    /// </summary>
    internal static bool IsCollectionDue(long used, long live, long target) =>
        used > target * 7 / 10 && used > live + Math.Max((target - live) / 3, target / 16);

    /// <summary>Saves over 100 MB with large values, and costs them about a tenth more processor time.</summary>
    private static void ReturnLargeBlocks()
    {
        try
        {
            if (OperatingSystem.IsLinux()) _ = SetAllocatorOption(MmapThreshold, LargeBlockBytes);
        }
        catch (Exception e) when (e is EntryPointNotFoundException or DllNotFoundException)
        {
            // Another C library has no such option.
        }
    }

    [DllImport("libc", EntryPoint = "mallopt")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int SetAllocatorOption(int option, int value);
}
