namespace OrleansKv.Grains;

/// <summary>One page of the store's keys in the form sent between processes.</summary>
[GenerateSerializer, Immutable, Alias("OrleansKv.Page")]
public sealed class KeyPage : IBudgetedAnswer
{
    /// <summary>The keys in byte order.</summary>
    [Id(0)] public IReadOnlyList<string> Keys { get; init; } = [];

    /// <summary>
    /// The read result for each of the <see cref="Keys"/>, in the same order; without values unless they were
    /// requested.
    /// </summary>
    [Id(1)] public IReadOnlyList<KeyRead> Entries { get; init; } = [];

    /// <summary>The <see cref="ListQuery.After"/> of the next page; null if the list is complete.</summary>
    [Id(2)] public string? Cursor { get; init; }

    /// <summary>Why the page is empty, if no majority answered in time or a snapshot has expired.</summary>
    [Id(3)] public string? Error { get; init; }

    /// <inheritdoc cref="ListResult.Count"/>
    [Id(4)] public long Count { get; init; }

    /// <summary>Whether the node refused the call because it is overloaded, so the client should slow down.</summary>
    [Id(5)] internal bool IsOverloaded { get; init; }

    [Id(6)] internal AnswerEnd? End { get; set; }

    /// <summary>Whether the <see cref="Error"/> is that the listing's snapshot has expired.</summary>
    [Id(7)] internal bool IsSnapshotLost { get; init; }

    long IBudgetedAnswer.ValueBytes => Entries.Sum(entry => entry.Value?.Length ?? 0L);

    void IBudgetedAnswer.Attach(AnswerEnd end) => End = end;

    /// <summary>Converts a page into the form that is sent.</summary>
    internal static KeyPage From(ListResult result, bool withValues) => new()
    {
        Keys = [.. result.Keys.Select(k => k.Key.Text)],
        Entries = [.. result.Keys.Select(k => Entry(k.Entry, withValues))],
        Cursor = result.Cursor,
        Error = result.Error,
        Count = result.Count,
    };

    private static KeyRead Entry(ReadResult.Found found, bool withValue) =>
        withValue ? KeyRead.From(found) : new() { Revision = found.Revision, ExpiresAt = found.ExpiresAt };
}

[GenerateSerializer, Immutable, Alias("OrleansKv.ListQuery")]
internal readonly record struct ListQuerySurrogate(
    [property: Id(0)] string Prefix, [property: Id(1)] string? After, [property: Id(2)] int Limit,
    [property: Id(3)] string? From, [property: Id(4)] string? To, [property: Id(5)] bool Descending,
    [property: Id(6)] int Mode, [property: Id(7)] int Consistency);

[RegisterConverter]
internal sealed class ListQueryConverter : IConverter<ListQuery, ListQuerySurrogate>
{
    public ListQuery ConvertFromSurrogate(in ListQuerySurrogate surrogate) =>
        new(surrogate.Prefix, surrogate.After, surrogate.Limit)
        {
            From = surrogate.From,
            To = surrogate.To,
            Descending = surrogate.Descending,
            Mode = (ListMode)surrogate.Mode,
            Consistency = (Consistency)surrogate.Consistency,
        };

    public ListQuerySurrogate ConvertToSurrogate(in ListQuery value) => new(
        value.Prefix, value.After, value.Limit, value.From, value.To, value.Descending, (int)value.Mode,
        (int)value.Consistency);
}
