using System.Text.Json.Serialization.Metadata;

namespace OrleansKv.Client;

/// <summary>How a transaction ended.</summary>
/// <param name="Outcome">
/// Committed if either branch ran; otherwise the failure, as for a single change. After any failure except Unknown,
/// nothing was written.
/// </param>
/// <param name="Succeeded">Whether all comparisons held and the Then branch ran.</param>
/// <param name="Results">One result for each operation of the branch that ran; empty if neither did.</param>
public sealed record TransactionResult(WriteResult Outcome, bool Succeeded, IReadOnlyList<BatchResult> Results)
{
    private IKeyValueClient? _client;

    /// <summary>The operations of the branch that ran, in the order of <see cref="Results"/>.</summary>
    private IReadOnlyList<BatchOperation> _operations = [];

    /// <summary>The operation that made the transaction fail; null if no single operation did.</summary>
    public BatchOperation? Refused { get; init; }

    /// <summary>
    /// Returns the value that the branch that ran returned for a key: what a Get or GetAndDelete found, or the sum of
    /// an Increment. If it has several such operations for the key, the last one counts.
    /// </summary>
    /// <returns>Null if the key was absent.</returns>
    /// <exception cref="ArgumentException">The branch that ran has no such operation for the key.</exception>
    /// <exception cref="InvalidOperationException">
    /// The transaction did not commit. Or it committed in an attempt whose response was lost, and the store has not
    /// kept what it read, because it has no <see cref="Transaction.IdempotencyKey"/>.
    /// </exception>
    public Value? GetValue(string key) => Last(key, "Get, GetAndDelete or Increment", ReturnsValue).Result switch
    {
        BatchResult.Read read => Found(read)?.Value,
        BatchResult.Written(WriteResult.Committed { Value: { } deleted }) => deleted,
        BatchResult.Written(WriteResult.Committed { Number: { } sum }) => IntegerValue.Of(sum, Value.Json),
        _ => null,
    };

    /// <summary>Deserializes the value that <see cref="GetValue"/> returns, with the client's JSON options.</summary>
    /// <returns>The value, or the type's default if the key was absent.</returns>
    /// <exception cref="System.Text.Json.JsonException">The value is not JSON of this type.</exception>
    /// <inheritdoc cref="GetValue" path="/exception"/>
    public T? Get<T>(string key) => GetValue(key) is { } value
        ? TypedCalls.Decode(key, value, TypedCalls.InfoOf<T>(_client!))
        : default;

    /// <inheritdoc cref="Get{T}(string)"/>
    /// <param name="type">The JSON metadata of the type, used instead of the client's serializer options.</param>
    public T? Get<T>(string key, JsonTypeInfo<T> type)
    {
        ArgumentNullException.ThrowIfNull(type);
        return GetValue(key) is { } value ? TypedCalls.Decode(key, value, type) : default;
    }

    /// <summary>Returns a key's revision after the last operation on it, for a later compare-and-set.</summary>
    /// <returns>Null if the key was absent or has been deleted.</returns>
    /// <exception cref="ArgumentException">The branch that ran has no operation for the key.</exception>
    /// <inheritdoc cref="GetValue" path="/exception[2]"/>
    public long? GetRevision(string key) => Last(key, "operation", IsOnKey) switch
    {
        (_, BatchResult.Read read) => Found(read)?.Revision,
        (BatchOperation.Delete or BatchOperation.GetAndDelete, _) => null,
        (_, BatchResult.Written(WriteResult.Committed committed)) => committed.Revision,
        _ => null,
    };

    /// <summary>Returns the key of the last job that the branch that ran pushed to a queue.</summary>
    /// <exception cref="ArgumentException">The branch that ran has no push to this queue.</exception>
    /// <exception cref="InvalidOperationException">The transaction did not commit.</exception>
    public string GetPushedKey(string queue)
    {
        var pushed = (BatchResult.Written)Last(queue, "Push", operation => operation is BatchOperation.Push).Result;
        return SequenceKeys.KeyAt(queue, pushed.Result.OrThrow(queue).Number!.Value);
    }

    /// <summary>Returns this result with what it needs to look up a key and to deserialize its value.</summary>
    /// <param name="transaction">A copy of the caller's transaction, which no longer changes.</param>
    internal TransactionResult Of(Transaction transaction, IKeyValueClient client) => this with
    {
        _client = client,
        _operations = Succeeded ? transaction.IfSo : transaction.Otherwise,
    };

    private static bool IsOnKey(BatchOperation operation) =>
        operation is not (BatchOperation.Push or BatchOperation.Ack);

    private static bool ReturnsValue(BatchOperation operation) =>
        operation is BatchOperation.Get or BatchOperation.GetAndDelete or BatchOperation.Increment;

    /// <remarks>A StoreUnavailableException would invite the caller to repeat a committed transaction.</remarks>
    private static ReadResult.Found? Found(BatchResult.Read read) => read.Result is ReadResult.Unavailable(var reason)
        ? throw new InvalidOperationException(reason)
        : read.Result as ReadResult.Found;

    /// <param name="wanted">What the error message calls the operations that <paramref name="isWanted"/> takes.</param>
    private (BatchOperation Operation, BatchResult Result) Last(
        string key, string wanted, Func<BatchOperation, bool> isWanted)
    {
        ArgumentNullException.ThrowIfNull(key);
        if (Outcome is not WriteResult.Committed)
            throw new InvalidOperationException($"The transaction has no results: its outcome is {Outcome}.");
        for (var i = Math.Min(_operations.Count, Results.Count) - 1; i >= 0; i--)
            if (_operations[i].Key == key && isWanted(_operations[i])) return (_operations[i], Results[i]);
        throw new ArgumentException(
            $"The {(Succeeded ? "Then" : "Else")} branch ran, and has no {wanted} for the key {key}.", nameof(key));
    }
}
