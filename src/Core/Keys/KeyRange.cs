namespace OrleansKv;

/// <summary>A range of keys, and the order in which they are listed. Keys compare by their UTF-8 bytes.</summary>
public sealed record KeyRange
{
    /// <summary>The prefix that all keys in the range have; empty for all keys.</summary>
    public string Prefix { get; init; } = "";

    /// <summary>The inclusive lower bound, which need not be an existing key; null for no lower bound.</summary>
    public string? From { get; init; }

    /// <summary>The exclusive upper bound, which need not be an existing key; null for no upper bound.</summary>
    public string? To { get; init; }

    /// <summary>Whether the highest key comes first. <see cref="From"/> is still the lower bound.</summary>
    public bool Descending { get; init; }

    /// <summary>
    /// How a listing or a count reads the range: each key linearizably, which is the default, or all keys at one
    /// instant with <see cref="Consistency.Snapshot"/>.
    /// </summary>
    public Consistency Consistency { get; init; }
}
