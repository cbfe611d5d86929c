using Microsoft.Extensions.Logging;

namespace OrleansKv.Client;

/// <summary>An operation whose arguments are valid, in the form from which every transport sends it.</summary>
/// <param name="Change">Without an id yet; null for a read.</param>
/// <param name="IdempotencyKey">Null: the caller gave none.</param>
internal readonly record struct PreparedOperation(
    Key Key, Change? Change, string? IdempotencyKey = null, TimeSpan? Deadline = null)
{
    /// <summary>The condition of the caller; that of the change may also say that its key must exist.</summary>
    public Condition Given { get; private init; }

    /// <summary>Whether the caller's options have a time to live that this operation does not use.</summary>
    public bool IgnoresTimeToLive { get; private init; }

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
        OptionChecks.CheckTimeToLive(timeToLive, nameof(timeToLive));
        var ttl = (operation.NeedsTtl ? timeToLive : given.TimeToLive)?.TotalMilliseconds ?? 0;
        var change = operation.NewChange(
            given.Condition, value, by, (long)Math.Ceiling(ttl), given.ExpiresAt?.ToUnixTimeMilliseconds() ?? 0);
        return new(valid, change, given.IdempotencyKey, given.Deadline)
        {
            Given = given.Condition,
            IgnoresTimeToLive = given.TimeToLive is not null && (operation.NeedsTtl || !operation.Has(Takes.Ttl)),
        };
    }

    /// <summary>Validates the whole batch, so that nothing is sent if a part of it is invalid.</summary>
    /// <exception cref="ArgumentException">An operation cannot be sent; the message says which.</exception>
    public static PreparedOperation[] Of(IReadOnlyList<BatchOperation> operations)
    {
        ArgumentNullException.ThrowIfNull(operations);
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
                prepared[i] = operations[i].Prepare();
            }
            catch (ArgumentException e)
            {
                throw new ArgumentException($"Operation {i}: {OptionChecks.Plain(e)}", nameof(operations), e);
            }
        }
        return prepared;
    }

    /// <summary>The caller's idempotency key, or a new one. Called once, so all attempts share it.</summary>
#pragma warning disable RS0030 // unique among all clients
    public string ChooseIdempotencyKey() => IdempotencyKey ?? Guid.NewGuid().ToString("N");
#pragma warning restore RS0030

    /// <summary>
    /// For a transport that passes the change itself: it gets its id, and a copy of the bytes, because it may be sent
    /// later, or again, when the caller has changed its array.
    /// </summary>
    /// <param name="ids">
    /// The id allocator of the node in this process, if there is one: its ids are cheaper than new keys.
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

/// <summary>A client of this library: it sends every change in the same way.</summary>
internal interface IChangeClient : IKeyValueClient
{
    /// <summary>For what is built on the client and has no log of its own.</summary>
    ILogger? Logger => null;

    /// <summary>The deadline of a call that has none of its own; null: the default.</summary>
    TimeSpan? Deadline => null;

    /// <summary>Returns a revision of a history with the very bytes that were stored.</summary>
    Task<KeyRevision> WithExactValueAsync(Key key, KeyRevision kept, CancellationToken cancellationToken) =>
        Task.FromResult(kept);

    /// <param name="operation">Not a read.</param>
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
