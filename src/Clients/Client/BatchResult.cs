namespace OrleansKv.Client;

/// <summary>
/// The result of one operation in a batch or transaction. Results are in the order of the operations.
/// </summary>
public abstract record BatchResult
{
    private BatchResult()
    {
    }

    /// <summary>The result of a get.</summary>
    public sealed record Read(ReadResult Result) : BatchResult;

    /// <summary>The result of a change.</summary>
    public sealed record Written(WriteResult Result) : BatchResult;

    /// <summary>A node rejected the operation: it read and changed nothing.</summary>
    public sealed record Refused(RequestRefusedException Reason) : BatchResult;
}
