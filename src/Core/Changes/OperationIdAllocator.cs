namespace OrleansKv;

/// <summary>Allocates the operation ids of one process.</summary>
/// <param name="start">
/// A random id, new for each process. A restart counter would not be unique, since it resets with the data folder.
/// </param>
internal sealed class OperationIdAllocator(NodeId node, Guid start)
{
    private readonly long _start = (long)(BitConverter.ToUInt64(start.ToByteArray()) & ((1UL << 55) - 1));
    private long _counter;

    /// <summary>Allocates an id that was never used before. Thread-safe.</summary>
    public OperationId Next() => OperationId.FromNode(node, _start, Interlocked.Increment(ref _counter));
}
