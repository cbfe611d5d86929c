namespace OrleansKv.Client;

/// <summary>
/// Comparisons, and two lists of operations on up to 1,000 keys. If all comparisons hold, the first list is run,
/// and otherwise the second: in order, at one instant, and all or nothing.
/// </summary>
/// <remarks>Each method adds to this object and returns it. Not thread-safe; it may be sent several times.</remarks>
public sealed class Transaction
{
    /// <summary>
    /// Identifies the transaction in all attempts, also after a restart of the process; 1 to 255 printable ASCII
    /// characters. Null: a new one for each call.
    /// </summary>
    public string? IdempotencyKey { get; init; }

    /// <summary>From the first attempt to the end, above 0; null: the policy's.</summary>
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

    /// <summary>Adds operations for the case that all comparisons hold, or that there are none.</summary>
    public Transaction Then(params IEnumerable<BatchOperation> operations)
    {
        ArgumentNullException.ThrowIfNull(operations);
        IfSo.AddRange(operations);
        return this;
    }

    /// <summary>Adds operations for the case that a comparison fails.</summary>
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

/// <summary>How a transaction ended.</summary>
/// <param name="Outcome">
/// Committed if one of the lists was carried out. Otherwise why not, as for one change: unless it is unknown, nothing
/// was written.
/// </param>
/// <param name="Succeeded">All comparisons held, and the first list was carried out.</param>
/// <param name="Results">One for each operation of the list that was carried out; empty if none was.</param>
public sealed record TransactionResult(WriteResult Outcome, bool Succeeded, IReadOnlyList<BatchResult> Results)
{
    /// <summary>The operation whose failure is the outcome; null if the outcome is that of no operation.</summary>
    public BatchOperation? Refused { get; init; }
}
