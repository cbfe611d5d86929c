namespace OrleansKv.Grains;

/// <summary>How a read ended.</summary>
public enum ReadKind
{
    /// <summary>The key has a value.</summary>
    Found = 0,

    /// <summary>There is no such key.</summary>
    Absent = 1,

    /// <summary>No majority answered in time.</summary>
    Unavailable = 2,
}

/// <summary>The result of a read in the form sent between processes.</summary>
[GenerateSerializer, Immutable, Alias("OrleansKv.Read")]
public sealed class KeyRead : IBudgetedAnswer
{
    /// <summary>Whether the key was found, was absent, or could not be read.</summary>
    [Id(0)] public ReadKind Kind { get; init; }

    /// <summary>The value, if found.</summary>
    [Id(1)] public byte[]? Value { get; init; }

    /// <summary>The media type of the value.</summary>
    [Id(2)] public string? ContentType { get; init; }

    /// <summary>The revision of the key, if found; needed for a compare and set.</summary>
    [Id(3)] public long Revision { get; init; }

    /// <summary>When the key expires, by the nodes' clocks; null if it never does.</summary>
    [Id(4)] public DateTimeOffset? ExpiresAt { get; init; }

    /// <summary>Why the key could not be read, if the store was unavailable.</summary>
    [Id(5)] public string? Reason { get; init; }

    /// <inheritdoc cref="ReadResult.Found.StoreTime"/>
    [Id(6)] internal DateTimeOffset? StoreTime { get; init; }

    /// <summary>Whether the node refused the call because it is overloaded, so the client should slow down.</summary>
    [Id(7)] internal bool IsOverloaded { get; init; }

    [Id(8)] internal AnswerEnd? End { get; set; }

    long IBudgetedAnswer.ValueBytes => Value?.Length ?? 0;

    void IBudgetedAnswer.Attach(AnswerEnd end) => End = end;

    /// <summary>Converts a result into the form that is sent.</summary>
    internal static KeyRead From(ReadResult result) => result switch
    {
        ReadResult.Found m => new()
        {
            Kind = ReadKind.Found,
            Value = Bytes.Of(m.Value),
            ContentType = m.Value.ContentType,
            Revision = m.Revision,
            ExpiresAt = m.ExpiresAt,
            StoreTime = m.StoreTime,
        },
        ReadResult.Absent => new() { Kind = ReadKind.Absent },
        ReadResult.Unavailable m => new() { Kind = ReadKind.Unavailable, Reason = m.Reason },
        _ => throw new InvalidOperationException($"{result.GetType().Name} cannot be sent."),
    };

    /// <summary>Converts this message to a <see cref="ReadResult"/>.</summary>
    public ReadResult ToResult() => Kind switch
    {
        ReadKind.Found => new ReadResult.Found(Bytes.ToValue(Value ?? [], ContentType)!, Revision, ExpiresAt)
        {
            StoreTime = StoreTime,
        },
        ReadKind.Absent => new ReadResult.Absent(),
        _ => new ReadResult.Unavailable(Reason ?? ""),
    };
}
