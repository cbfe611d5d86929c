namespace OrleansKv;

/// <summary>Allocates the operation ids of one process.</summary>
/// <param name="start">
/// Random, another one for each start of the process. Not the boot number: an emptied data folder counts from 1 again.
/// </param>
public sealed class OperationIdAllocator(NodeId node, Guid start)
{
    private readonly long _start = (long)(BitConverter.ToUInt64(start.ToByteArray()) & ((1UL << 55) - 1));
    private long _counter;

    /// <summary>Allocates an id that was never used before. Thread-safe.</summary>
    public OperationId Next() => OperationId.FromNode(node, _start, Interlocked.Increment(ref _counter));
}
