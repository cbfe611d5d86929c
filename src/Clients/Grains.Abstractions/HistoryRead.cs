namespace OrleansKv.Grains;

/// <summary>The history of a key in the form sent between processes; <see cref="OrThrow"/> reads it.</summary>
[GenerateSerializer, Immutable, Alias("OrleansKv.History")]
public sealed class HistoryRead : IBudgetedAnswer
{
    /// <summary>The reason, if no majority answered in time.</summary>
    [Id(0)] public string? Unavailable { get; init; }

    [Id(1)] internal RevisionRead[] Revisions { get; init; } = [];

    [Id(2)] internal HistoryCut Cut { get; init; }

    [Id(3)] internal long Bytes { get; init; }

    [Id(4)] internal DateTimeOffset? StoreTime { get; init; }

    /// <summary>Whether the node refused the call because it is overloaded, so the client should slow down.</summary>
    [Id(5)] internal bool IsOverloaded { get; init; }

    [Id(6)] internal AnswerEnd? End { get; set; }

    long IBudgetedAnswer.ValueBytes => Bytes;

    void IBudgetedAnswer.Attach(AnswerEnd end) => End = end;

    /// <summary>Converts a history into the form that is sent.</summary>
    internal static HistoryRead From(KeyHistory history) => new()
    {
        Revisions = [.. history.Revisions.Select(RevisionRead.From)],
        Cut = history.Cut,
        Bytes = history.Bytes,
        StoreTime = history.StoreTime,
    };

    /// <summary>Returns the history that was read.</summary>
    /// <exception cref="StoreUnavailableException">No majority answered in time.</exception>
    public KeyHistory OrThrow() => Unavailable is { } reason
        ? throw new StoreUnavailableException(reason)
        : new(Array.ConvertAll(Revisions, revision => revision.ToRevision()), Cut)
        {
            Bytes = Bytes,
            StoreTime = StoreTime,
        };
}

/// <summary>One revision of a <see cref="HistoryRead"/>.</summary>
[GenerateSerializer, Immutable, Alias("OrleansKv.Revision")]
internal sealed record RevisionRead(
    [property: Id(0)] long Revision, [property: Id(1)] RevisionKind Kind, [property: Id(2)] DateTimeOffset? Time,
    [property: Id(3)] byte[]? Value, [property: Id(4)] string? ContentType,
    [property: Id(5)] DateTimeOffset? ExpiresAt)
{
    public static RevisionRead From(KeyRevision kept) =>
        new(kept.Revision, kept.Kind, kept.Time, Bytes.Of(kept.Value), kept.Value?.ContentType, kept.ExpiresAt);

    public KeyRevision ToRevision() => new(Revision, Kind, Time, Bytes.ToValue(Value, ContentType), ExpiresAt);
}
