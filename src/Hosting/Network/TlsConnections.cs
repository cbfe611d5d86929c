using OrleansKv.Engine;

namespace OrleansKv.Hosting.Network;

/// <summary>
/// Lowers the default connection limit of a small node with TLS. The TLS library keeps buffers for each connection,
/// mostly outside the heap, and no budget can bound them.
/// </summary>
internal static class TlsConnections
{
    /// <summary>The connections that fit into a container of 512 MiB while all of them are flooding it.</summary>
    private const int Fewest = 1536;

    /// <summary>The further memory of the container that allows one more connection.</summary>
    private const int BytesEach = 64 * 1024;

    /// <returns>Null if the configured limit stands: it fits, or the operator has chosen it or more watchers.</returns>
    public static int? Limit(LimitOptions limits, long heapBytes)
    {
        var defaults = new LimitOptions();
        if (limits.MaxConnections != defaults.MaxConnections || limits.MaxWatchers > defaults.MaxWatchers) return null;
        var furtherBytes = Math.Max(heapBytes - MemoryLimit.NeededHeapBytes, 0) * 4 / 3;
        var fitting = Fewest + (furtherBytes / BytesEach);
        return fitting < limits.MaxConnections ? (int)fitting : null;
    }
}
