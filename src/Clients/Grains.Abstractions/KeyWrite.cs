namespace OrleansKv.Grains;

/// <summary>How a change ended.</summary>
public enum WriteKind
{
    /// <summary>Committed: on the disks of a majority.</summary>
    Committed = 0,

    /// <summary>The condition did not hold; nothing was changed.</summary>
    ConditionFailed = 1,

    /// <summary>The id was already used for a different change; nothing was changed.</summary>
    IdempotencyMismatch = 2,

    /// <summary>Definitely not applied, and will not be applied later: safe to retry.</summary>
    NotApplied = 3,

    /// <summary>The change may have taken effect, or may in the next seconds.</summary>
    Unknown = 4,

    /// <summary>An increment of a value that is not an integer; nothing was changed.</summary>
    NotANumber = 5,

    /// <summary>The sum would not fit in 64 bits; nothing was changed.</summary>
    Overflow = 6,

    /// <summary>Definitely not applied: too few replicas have room on their disks.</summary>
    InsufficientStorage = 7,

    /// <summary>The operation does not apply to a value of this media type; nothing was changed.</summary>
    WrongType = 8,

    /// <summary>The value would become too long; nothing was changed.</summary>
    TooLong = 9,
}

/// <summary>The result of a change in the form sent between processes.</summary>
[GenerateSerializer, Immutable, Alias("OrleansKv.Write")]
public sealed class KeyWrite
{
    /// <summary>The outcome of the change.</summary>
    [Id(0)] public WriteKind Kind { get; init; }

    /// <summary>The revision of a committed change; after a failed condition, the current revision or 0.</summary>
    [Id(1)] public long Revision { get; init; }

    /// <summary>Whether the change created the key, which had no value before.</summary>
    [Id(2)] public bool Created { get; init; }

    /// <summary>Why the change was not applied, or why its outcome is unknown.</summary>
    [Id(3)] public string? Reason { get; init; }

    /// <summary>The value of <see cref="WriteResult.Committed.Number"/>, such as an increment's sum.</summary>
    [Id(4)] public long? Number { get; init; }

    /// <summary>
    /// Whether the outcome is unknown because the store no longer has the change's id. Such a change must not be
    /// retried.
    /// </summary>
    [Id(5)] public bool IsForgotten { get; init; }

    /// <summary>The bytes of <see cref="WriteResult.Committed.Value"/>.</summary>
    [Id(6)] internal byte[]? Value { get; init; }

    [Id(7)] internal string? ContentType { get; init; }

    /// <summary>Whether the node refused the call because it is overloaded, so the client should slow down.</summary>
    [Id(8)] internal bool IsOverloaded { get; init; }

    /// <summary>Converts a result into the form that is sent.</summary>
    internal static KeyWrite From(WriteResult result)
    {
        if (result is WriteResult.Committed m)
            return new()
            {
                Revision = m.Revision,
                Created = m.Created,
                Number = m.Number,
                Value = Bytes.Of(m.Value),
                ContentType = m.Value?.ContentType,
            };
        var (outcome, revision, reason) = ResultTable.Describe(result);
        return new()
        {
            Kind = (WriteKind)outcome.Grain,
            Revision = revision ?? 0,
            Reason = outcome.Carries == Carries.Reason ? reason : null,
            IsForgotten = result is WriteResult.Unknown { IsForgotten: true },
        };
    }

    /// <summary>Converts this message to a <see cref="WriteResult"/>.</summary>
    public WriteResult ToResult() => Kind == WriteKind.Committed
        ? new WriteResult.Committed(Revision, Created, Number) { Value = Bytes.ToValue(Value, ContentType) }
        : ResultTable.FromGrain((int)Kind, IsForgotten).ToResult(Revision, Reason);

    /// <summary>Throws unless the change was committed.</summary>
    /// <param name="key">The key to name in the exception's message.</param>
    /// <returns>The revision.</returns>
    /// <exception cref="KeyValueException">It did not commit, or the outcome is unknown.</exception>
    public long EnsureCommitted(string key) => ToResult().OrThrow(key).Revision;

    /// <returns>False when there was no such key.</returns>
    internal bool EnsureFound(string key) => ToResult().FoundOrThrow(key);

    /// <summary>Returns the new value after an increment. Throws unless the change was committed.</summary>
    internal long EnsureNumber(string key) => ToResult().OrThrow(key).Number!.Value;
}
