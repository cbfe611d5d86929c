namespace OrleansKv.Client;

/// <summary>
/// An atomic if-then-else on up to 1,000 keys. If all comparisons hold, the Then operations run, and otherwise the Else
/// operations. They run in order, at one instant, and all or nothing.
/// </summary>
/// <remarks>Each method adds to this object and returns it. Not thread-safe; it may be sent several times.</remarks>
public sealed class Transaction
{
    /// <summary>
    /// A string of 1 to 255 printable ASCII characters by which the store recognizes retries of this transaction. A
    /// later call with the same string gets the first result for ten minutes. If null, each call generates one.
    /// </summary>
    public string? IdempotencyKey { get; init; }

    /// <summary>
    /// The time limit for the call, including retries. It must be positive; null uses
    /// <see cref="RetryPolicy.Deadline"/>.
    /// </summary>
    public TimeSpan? Deadline { get; init; }

    internal List<(string Key, Condition Condition)> Comparisons { get; private init; } = [];

    internal List<BatchOperation> IfSo { get; private init; } = [];

    internal List<BatchOperation> Otherwise { get; private init; } = [];

    /// <summary>Adds a comparison, such as <see cref="Condition.At"/> or <see cref="Condition.Absent"/>.</summary>
    public Transaction If(string key, Condition condition)
    {
        ArgumentNullException.ThrowIfNull(key);
        Comparisons.Add((key, condition));
        return this;
    }

    /// <summary>Adds operations that run if all comparisons hold, or if there are no comparisons.</summary>
    public Transaction Then(params IEnumerable<BatchOperation> operations)
    {
        ArgumentNullException.ThrowIfNull(operations);
        IfSo.AddRange(operations);
        return this;
    }

    /// <summary>Adds operations that run if any comparison fails.</summary>
    public Transaction Else(params IEnumerable<BatchOperation> operations)
    {
        ArgumentNullException.ThrowIfNull(operations);
        Otherwise.AddRange(operations);
        return this;
    }

    internal Transaction Copy() => new()
    {
        IdempotencyKey = IdempotencyKey,
        Deadline = Deadline,
        Comparisons = [.. Comparisons],
        IfSo = [.. IfSo],
        Otherwise = [.. Otherwise],
    };
}
