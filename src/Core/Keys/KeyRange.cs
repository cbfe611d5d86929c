namespace OrleansKv;

/// <summary>A range of keys, and the order in which they are listed. Keys compare by their UTF-8 bytes.</summary>
public sealed record KeyRange
{
    /// <summary>Only keys with this prefix; empty: all keys.</summary>
    public string Prefix { get; init; } = "";

    /// <summary>Only this key and higher ones; null: no lower bound. It need not exist.</summary>
    public string? From { get; init; }

    /// <summary>Only keys below this one; null: no upper bound. It need not exist.</summary>
    public string? To { get; init; }

    /// <summary>Whether the highest key comes first. <see cref="From"/> is still the lower bound.</summary>
    public bool Descending { get; init; }
}
