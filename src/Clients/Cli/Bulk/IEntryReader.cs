namespace OrleansKv.Cli.Bulk;

/// <summary>The entries of a file in one of the formats that 'import' reads, in bounded memory.</summary>
internal interface IEntryReader
{
    /// <returns>Null at the end.</returns>
    /// <exception cref="InvalidDataException">The rest of the file cannot be read.</exception>
    ValueTask<RawEntry?> NextAsync(CancellationToken cancellation);
}

/// <summary>
/// An entry as read from an import file, before validation. If it has no JSON, text or problem, it stands for a line to
/// skip.
/// </summary>
/// <param name="Number">
/// Counts entries and skipped lines from 1: in a file with one entry a line, it is the number of the line.
/// </param>
/// <param name="Line">The line where it begins.</param>
/// <param name="Json">The entry's JSON. The memory is valid until the next entry is read.</param>
/// <param name="Problem">Why it cannot be read.</param>
internal readonly record struct RawEntry(
    long Number, long Line, ReadOnlyMemory<byte> Json = default, string? Problem = null)
{
    /// <summary>The entry's key, if the file is not JSON and the key could be read.</summary>
    public string? Key { get; init; }

    /// <summary>The entry's value and metadata, if the file is not JSON.</summary>
    public TextEntry? Text { get; init; }

    /// <summary>The store that exported the entry, as inferred from it and its neighbors.</summary>
    public DumpOrigin Origin { get; init; }

    /// <summary>Whether the entry is an element of a JSON array.</summary>
    public bool IsInArray { get; init; }

    public bool IsBlank => Json.IsEmpty && Text is null && Problem is null;
}

internal sealed record TextEntry(string Value, string? ContentType = null, string? ExpiresAt = null)
{
    /// <summary>Warnings for the user about how this entry was read; nulls are skipped.</summary>
    public IReadOnlyList<string?> Warnings { get; init; } = [];

    /// <summary>The parts of the entry that an import loses; nulls are skipped.</summary>
    public IReadOnlyList<string?> Losses { get; init; } = [];
}
