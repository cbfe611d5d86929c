namespace OrleansKv;

/// <summary>Says how much of their past the keys with a prefix keep. The longest matching prefix counts.</summary>
/// <param name="Prefix">Empty: all keys.</param>
/// <param name="Count">
/// How many revisions are kept besides the current one: 1 to <see cref="Limits.HistoryRevisions"/>.
/// </param>
/// <param name="Age">
/// How long a revision is kept after the next one has replaced it: a second to 100 years. Null: without a limit while
/// the key has a value, and for <see cref="Limits.DeletedHistoryAge"/> after its deletion.
/// </param>
public sealed record HistoryPolicy(string Prefix, int Count, TimeSpan? Age = null)
{
    /// <summary>In a list of policies: the application whose keys it covers; null: the ordinary keys.</summary>
    public string? Application { get; init; }

    /// <summary>In a list of policies: when the prefix first got one, or the last clear if that was later.</summary>
    public DateTimeOffset? Since { get; init; }

    /// <summary>Why the count or the age is invalid; null if both are valid.</summary>
    internal string? Problem =>
        Count is < 1 or > Limits.HistoryRevisions ? $"A history keeps 1 to {Limits.HistoryRevisions:N0} revisions."
        : Age < TimeSpan.FromSeconds(1) || Age > Limits.TimeToLive ? "The age of a history is 1 second to 100 years."
        : null;

    /// <summary>Whether it keeps some revision that the other does not, of a present or of a deleted key.</summary>
    /// <param name="other">Null: no policy.</param>
    internal bool KeepsMoreThan(HistoryPolicy? other) => other is null || Count > other.Count
        || (Age ?? TimeSpan.MaxValue) > (other.Age ?? TimeSpan.MaxValue)
        || (Age ?? Limits.DeletedHistoryAge) > (other.Age ?? Limits.DeletedHistoryAge);
}
