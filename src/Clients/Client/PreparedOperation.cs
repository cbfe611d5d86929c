using Microsoft.Extensions.Logging;

namespace OrleansKv.Client;

/// <summary>An operation whose arguments are valid, in the form from which every transport sends it.</summary>
/// <param name="Change">The change to make, initially without an operation id; null for a read.</param>
/// <param name="IdempotencyKey">The caller's idempotency key, if any.</param>
internal readonly record struct PreparedOperation(
    Key Key, Change? Change, string? IdempotencyKey = null, TimeSpan? Deadline = null)
{
    /// <summary>
    /// The condition as the caller gave it. The change's own condition may add that the key must exist.
    /// </summary>
    public Condition Given { get; private init; }

    /// <summary>Whether the change is a push or an acknowledgment, which only a transaction may have.</summary>
    public QueueStep Queue { get; init; }

    /// <param name="timeToLive">
    /// The time to live for an operation that sets the expiry; other operations take it from the options.
    /// </param>
    /// <exception cref="ArgumentException">An argument cannot be sent; the message says which.</exception>
    public static PreparedOperation Of(
        OperationInfo operation, string key, WriteOptions? options, Value? value = null, long by = 0,
        TimeSpan? timeToLive = null)
    {
        var valid = operation.Deletes ? Key.Existing(key) : Key.From(key, nameof(key));
        var given = options.Checked();
        if (!operation.Allows(given.Condition))
            throw new ArgumentException(
                "The condition must not be Absent: a key that does not exist cannot be deleted or touched.",
                nameof(options));
        if (given.TimeToLive is not null && (operation.NeedsTtl || !operation.Has(Takes.Ttl)))
            throw new ArgumentException(
                $"A {operation.CallName} takes no TimeToLive in its options. "
                + (operation.NeedsTtl ? "Pass it as the argument timeToLive." : "To delete later, use TouchAsync."),
                nameof(options));
        if (given.Delay != TimeSpan.Zero)
            throw new ArgumentException($"A {operation.CallName} takes no Delay: only a push does.", nameof(options));
        OptionChecks.CheckTimeToLive(timeToLive, nameof(timeToLive));
        var ttl = (operation.NeedsTtl ? timeToLive : given.TimeToLive)?.TotalMilliseconds ?? 0;
        var change = operation.NewChange(
            given.Condition, value, by, (long)Math.Ceiling(ttl), given.ExpiresAt?.ToUnixTimeMilliseconds() ?? 0);
        if (given is { IdempotencyKey: not null, NeedsNoReceipt: false }) change = change with { KeepsReceipt = true };
        return new(valid, change, given.IdempotencyKey, given.Deadline)
        {
            Given = given.Condition,
        };
    }

    /// <summary>Validates the whole batch, so that nothing is sent if a part of it is invalid.</summary>
    /// <param name="deadline">The deadline of the whole batch.</param>
    /// <exception cref="ArgumentException">An operation cannot be sent; the message says which.</exception>
    public static PreparedOperation[] Of(IReadOnlyList<BatchOperation> operations, TimeSpan? deadline)
    {
        ArgumentNullException.ThrowIfNull(operations);
        OptionChecks.CheckDeadline(deadline, nameof(deadline));
        if (operations.Count > OptionChecks.BatchOperations)
            throw new ArgumentException(
                $"A batch has at most {OptionChecks.BatchOperations} operations; this one has {operations.Count}.",
                nameof(operations));
        var prepared = new PreparedOperation[operations.Count];
        for (var i = 0; i < prepared.Length; i++)
        {
            try
            {
                ArgumentNullException.ThrowIfNull(operations[i]);
                prepared[i] = operations[i].Prepare().Within(deadline);
            }
            catch (ArgumentException e)
            {
                throw new ArgumentException($"Operation {i}: {OptionChecks.Plain(e)}", nameof(operations), e);
            }
        }
        return prepared;
    }

    /// <summary>Checks that this operation fits a batch or transaction with this deadline.</summary>
    /// <exception cref="ArgumentException">The operation has a different deadline.</exception>
    public PreparedOperation Within(TimeSpan? deadline) => Deadline is null || Deadline == deadline
        ? this
        : throw new ArgumentException("An operation has no Deadline of its own: set that of the whole call.");

    /// <summary>
    /// Returns the caller's idempotency key, or a new one. Call it once, so that all attempts share the key.
    /// </summary>
#pragma warning disable RS0030 // unique among all clients
    public string ChooseIdempotencyKey() => IdempotencyKey ?? Guid.NewGuid().ToString("N");
#pragma warning restore RS0030

    /// <summary>
    /// Returns this operation with an operation id and a copy of its value, for transports that pass the change as an
    /// object. The copy is needed because the caller may modify its array before the change is sent or retried.
    /// </summary>
    /// <param name="ids">
    /// The id allocator of the node in this process, if any. It is cheaper than generating an idempotency key.
    /// </param>
    public PreparedOperation Identified(OperationIdAllocator? ids = null)
    {
        if (Change is not { } change) return this;
        var own = IdempotencyKey is null ? ids?.Next() : null;
        return this with
        {
            Change = change with
            {
                Id = own ?? IdempotencyKeys.ToOperationId(Key, ChooseIdempotencyKey()),
                Fingerprint = own is null ? change.HashOfRequest() : 0,
                Value = change.Value is { } value ? new(value.Bytes.ToArray(), value.ContentType) : null,
            },
        };
    }
}

/// <summary>Implemented by this library's clients, which send all changes of a single key through one method.</summary>
internal interface IChangeClient : IKeyValueClient
{
    /// <summary>The client's logger, for features built on the client, such as locks; null if it has none.</summary>
    ILogger? Logger => null;

    /// <summary>The client's configured time limit for a call, or null if the default applies.</summary>
    TimeSpan? Deadline => null;

    /// <summary>
    /// Returns a revision from a key's history with exactly the bytes that were stored. Over HTTP, that may take a
    /// second request.
    /// </summary>
    Task<KeyRevision> WithExactValueAsync(Key key, KeyRevision kept, CancellationToken cancellationToken) =>
        Task.FromResult(kept);

    /// <summary>Sends one change, with retries.</summary>
    /// <param name="operation">Any operation except a get.</param>
    Task<WriteResult> ChangeAsync(BatchOperation operation, CancellationToken cancellationToken);

    Task<WriteResult> IKeyValueClient.TrySetAsync(
        string key, Value value, WriteOptions? options, CancellationToken cancellationToken) =>
        ChangeAsync(new BatchOperation.Set(key, value, options), cancellationToken);

    Task<WriteResult> IKeyValueClient.TryDeleteAsync(
        string key, WriteOptions? options, CancellationToken cancellationToken) =>
        ChangeAsync(new BatchOperation.Delete(key, options), cancellationToken);

    Task<WriteResult> IKeyValueClient.TryIncrementAsync(
        string key, long by, WriteOptions? options, CancellationToken cancellationToken) =>
        ChangeAsync(new BatchOperation.Increment(key, by, options), cancellationToken);

    Task<WriteResult> IKeyValueClient.TryTouchAsync(
        string key, TimeSpan? timeToLive, WriteOptions? options, CancellationToken cancellationToken) =>
        ChangeAsync(new BatchOperation.Touch(key, timeToLive, options), cancellationToken);
}
