namespace OrleansKv.Client;

/// <summary>
/// One operation on a key: for a batch, or for <see cref="ChangeCalls.TryChangeAsync"/>. In a batch, a deadline in its
/// options has no effect: the batch has one of its own.
/// </summary>
/// <param name="Key">The key that it reads or changes.</param>
public abstract record BatchOperation(string Key)
{
    /// <summary>Validates it, in the same way for every transport.</summary>
    /// <exception cref="ArgumentException">It cannot be sent; the message says why.</exception>
    internal virtual PreparedOperation Prepare() =>
        throw new ArgumentException($"{GetType().Name} is not an operation of a batch.");

    /// <summary>Reads the key, linearizably.</summary>
    public sealed record Get(string Key) : BatchOperation(Key)
    {
        internal override PreparedOperation Prepare() => new(OrleansKv.Key.Existing(Key), null);
    }

    /// <summary>Stores a value.</summary>
    public sealed record Set(string Key, Value Value, WriteOptions? Options = null) : BatchOperation(Key)
    {
        internal override PreparedOperation Prepare() => PreparedOperation.Of(OperationTable.Put, Key, Options, Value);
    }

    /// <summary>Deletes the key; the condition fails if there is no such key.</summary>
    public sealed record Delete(string Key, WriteOptions? Options = null) : BatchOperation(Key)
    {
        internal override PreparedOperation Prepare() => PreparedOperation.Of(OperationTable.Delete, Key, Options);
    }

    /// <summary>Sets when the key expires; the condition fails if there is no such key.</summary>
    /// <param name="Key">The key that it changes.</param>
    /// <param name="TimeToLive">Null: never.</param>
    /// <param name="Options">Only the condition and the idempotency key are used.</param>
    public sealed record Touch(string Key, TimeSpan? TimeToLive, WriteOptions? Options = null) : BatchOperation(Key)
    {
        internal override PreparedOperation Prepare() =>
            PreparedOperation.Of(OperationTable.Touch, Key, Options, timeToLive: TimeToLive);
    }

    /// <summary>Adds to the integer of the key; an absent key counts from 0.</summary>
    public sealed record Increment(string Key, long By = 1, WriteOptions? Options = null) : BatchOperation(Key)
    {
        internal override PreparedOperation Prepare() =>
            PreparedOperation.Of(OperationTable.Increment, Key, Options, by: By);
    }

    /// <summary>
    /// Deletes the key; the Value of the committed result is what it had. The condition fails if there is no such key.
    /// </summary>
    public sealed record GetAndDelete(string Key, WriteOptions? Options = null) : BatchOperation(Key)
    {
        internal override PreparedOperation Prepare() =>
            PreparedOperation.Of(OperationTable.GetAndDelete, Key, Options);
    }

    /// <summary>Adds bytes to the end of the value; the Number of the committed result is its new length.</summary>
    /// <param name="Key">The key that it changes.</param>
    /// <param name="Value">Its media type, like the time to live, counts only if the key is absent.</param>
    /// <param name="Options">The condition, the time to live and the idempotency key.</param>
    public sealed record Append(string Key, Value Value, WriteOptions? Options = null) : BatchOperation(Key)
    {
        internal override PreparedOperation Prepare() =>
            PreparedOperation.Of(OperationTable.Append, Key, Options, Value);
    }
}

/// <summary>Changes that <see cref="IKeyValueClient"/> has no method for.</summary>
/// <remarks>The calls without "Try" throw as those of <see cref="PlainCalls"/> do.</remarks>
public static class ChangeCalls
{
    /// <summary>Carries out any one change, and returns its result.</summary>
    /// <exception cref="ArgumentException">The operation is a read, or cannot be sent.</exception>
    /// <exception cref="RequestRefusedException">A node rejected it.</exception>
    public static async Task<WriteResult> TryChangeAsync(
        this IKeyValueClient client, BatchOperation operation, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(client);
        ArgumentNullException.ThrowIfNull(operation);
        if (operation is BatchOperation.Get) throw new ArgumentException("A get is not a change.", nameof(operation));
        if (client is IChangeClient own)
            return await own.ChangeAsync(operation, cancellationToken).ConfigureAwait(false);
        // A third-party client, such as a wrapper around ours, can pass on a batch without knowing its operations.
        var results = await client.BatchAsync([operation], operation.Prepare().Deadline, cancellationToken)
            .ConfigureAwait(false);
        return results[0] is BatchResult.Refused(var reason) ? throw reason : ((BatchResult.Written)results[0]).Result;
    }

    /// <summary>Deletes a key and returns its value, atomically: no two callers get the same one.</summary>
    /// <returns>Null if there is no such key.</returns>
    /// <exception cref="KeyValueException">
    /// The key exists and the condition failed, it did not commit, or the outcome is unknown.
    /// </exception>
    public static async Task<Value?> GetAndDeleteAsync(
        this IKeyValueClient client, string key, WriteOptions? options = null,
        CancellationToken cancellationToken = default)
    {
        var result = await client.TryChangeAsync(new BatchOperation.GetAndDelete(key, options), cancellationToken)
            .ConfigureAwait(false);
        return result.FoundOrThrow(key) ? result.OrThrow(key).Value : null;
    }

    /// <summary>Adds bytes to the end of a value, atomically; an absent key is created with this value.</summary>
    /// <param name="value">For example, <see cref="Value.FromText"/>. An existing key keeps its media type.</param>
    /// <returns>The new length in bytes.</returns>
    /// <exception cref="RequestRefusedException">The value is JSON, or would become too long.</exception>
    /// <exception cref="KeyValueException">It did not commit, or the outcome is unknown.</exception>
    public static async Task<long> AppendAsync(
        this IKeyValueClient client, string key, Value value, WriteOptions? options = null,
        CancellationToken cancellationToken = default) =>
        (await client.TryChangeAsync(new BatchOperation.Append(key, value, options), cancellationToken)
            .ConfigureAwait(false)).OrThrow(key).Number!.Value;
}

/// <summary>The result of the operation at the same position.</summary>
public abstract record BatchResult
{
    private BatchResult()
    {
    }

    /// <summary>How a get ended.</summary>
    public sealed record Read(ReadResult Result) : BatchResult;

    /// <summary>How a change ended.</summary>
    public sealed record Written(WriteResult Result) : BatchResult;

    /// <summary>A node rejected the operation: it read and changed nothing.</summary>
    public sealed record Refused(RequestRefusedException Reason) : BatchResult;
}
