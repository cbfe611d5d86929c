namespace OrleansKv.Client;

/// <summary>
/// One operation on a key, for a batch or for <see cref="ChangeCalls.TryChangeAsync"/>. An operation in a batch cannot
/// have a deadline of its own.
/// </summary>
/// <param name="Key">The key that it reads or changes.</param>
public abstract record BatchOperation(string Key)
{
    /// <summary>Validates the operation, in the same way for every transport.</summary>
    /// <exception cref="ArgumentException">The operation is invalid; the message says why.</exception>
    internal virtual PreparedOperation Prepare() =>
        throw new ArgumentException($"{GetType().Name} is not an operation of a batch.");

    /// <inheritdoc cref="Prepare"/>
    internal virtual PreparedOperation PrepareForTransaction() => Prepare();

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
    /// <param name="TimeToLive">The time from now until the key expires, or null for no expiry.</param>
    /// <param name="Options">The options of the change, without a time to live.</param>
    public sealed record Touch(string Key, TimeSpan? TimeToLive, WriteOptions? Options = null) : BatchOperation(Key)
    {
        internal override PreparedOperation Prepare() =>
            PreparedOperation.Of(OperationTable.Touch, Key, Options, timeToLive: TimeToLive);
    }

    /// <summary>Adds to the integer stored in the key. A missing key counts as 0.</summary>
    public sealed record Increment(string Key, long By = 1, WriteOptions? Options = null) : BatchOperation(Key)
    {
        internal override PreparedOperation Prepare() =>
            PreparedOperation.Of(OperationTable.Increment, Key, Options, by: By);
    }

    /// <summary>
    /// Deletes the key, and returns the deleted value in the Value of the committed result. The condition fails if
    /// there is no such key.
    /// </summary>
    public sealed record GetAndDelete(string Key, WriteOptions? Options = null) : BatchOperation(Key)
    {
        internal override PreparedOperation Prepare() =>
            PreparedOperation.Of(OperationTable.GetAndDelete, Key, Options);
    }

    /// <summary>Adds bytes to the end of the value; the Number of the committed result is its new length.</summary>
    /// <param name="Key">The key that it changes.</param>
    /// <param name="Value">
    /// The bytes to append. Their media type, like the time to live, is used only if the key is absent.
    /// </param>
    /// <param name="Options">The condition, the time to live and the idempotency key.</param>
    public sealed record Append(string Key, Value Value, WriteOptions? Options = null) : BatchOperation(Key)
    {
        internal override PreparedOperation Prepare() =>
            PreparedOperation.Of(OperationTable.Append, Key, Options, Value);
    }

    /// <summary>
    /// Adds a job to a queue, if and when its <see cref="Transaction"/> commits. The Number of the committed result is
    /// its position. A batch cannot have this operation.
    /// </summary>
    /// <param name="Key">The prefix of the queue or sequence, such as "jobs/".</param>
    /// <param name="Value">The job.</param>
    /// <param name="Options">The delay and the time to live.</param>
    public sealed record Push(string Key, Value Value, WriteOptions? Options = null) : BatchOperation(Key)
    {
        internal override PreparedOperation PrepareForTransaction() =>
            SequenceCalls.Prepare(Key, Value, Options) with { Queue = QueueStep.Push };
    }

    /// <summary>
    /// Acknowledges a claimed job, if and when its <see cref="Transaction"/> commits. If the receipt is stale, the
    /// condition fails, and the transaction changes nothing. A batch cannot have this operation.
    /// </summary>
    /// <param name="Receipt">The <see cref="ClaimedJob.Receipt"/> of the claim. It also serves as the Key.</param>
    public sealed record Ack(string Receipt) : BatchOperation(Receipt)
    {
        internal override PreparedOperation PrepareForTransaction() =>
            new(QueueCalls.JobOf(Receipt).Key, Change.Delete(default)) { Queue = QueueStep.Ack };
    }
}
