namespace OrleansKv;

/// <summary>One page of keys.</summary>
/// <param name="Keys">In the order of their UTF-8 bytes, or in the reverse order if that was requested.</param>
/// <param name="Cursor">Where the next page starts; null if this is the last page.</param>
/// <param name="Error">Set when no majority answered in time; the page is then empty.</param>
internal sealed record ListResult(IReadOnlyList<ListedKey> Keys, string? Cursor, string? Error = null)
{
    private readonly long? _count;

    /// <summary>The number of keys that the page covers, even with <see cref="ListMode.Count"/>.</summary>
    public long Count
    {
        get => _count ?? Keys.Count;
        init => _count = value;
    }
}

/// <summary>A key in a listing, with its value, revision and expiry.</summary>
internal sealed record ListedKey(Key Key, ReadResult.Found Entry);
