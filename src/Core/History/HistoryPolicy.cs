namespace OrleansKv;

/// <summary>
/// A rule for how many earlier revisions the keys with a prefix keep, and for how long. The policy with the longest
/// matching prefix applies.
/// </summary>
/// <param name="Prefix">Empty: all keys.</param>
/// <param name="Count">
/// How many revisions are kept besides the current one: 1 to <see cref="Limits.HistoryRevisions"/>.
/// </param>
/// <param name="Age">
/// How long a revision is kept after it was replaced: 1 s to 100 years. If null, there is no limit while the key has a
/// value, and the limit is <see cref="Limits.DeletedHistoryAge"/> after its deletion.
/// </param>
internal sealed record HistoryPolicy(string Prefix, int Count, TimeSpan? Age = null)
{
    /// <summary>
    /// The application whose keys the policy covers; null for the ordinary keys. Set when policies are listed.
    /// </summary>
    public string? Application { get; init; }

    /// <summary>
    /// When the prefix first got a policy, or the time of the last clear if that was later. Set when policies are
    /// listed.
    /// </summary>
    public DateTimeOffset? Since { get; init; }

    /// <summary>Why the count or the age is invalid; null if both are valid.</summary>
    internal string? Problem =>
        Count is < 1 or > Limits.HistoryRevisions ? $"A history keeps 1 to {Limits.HistoryRevisions:N0} revisions."
        : Age < TimeSpan.FromSeconds(1) || Age > Limits.TimeToLive ? "The age of a history is 1 second to 100 years."
        : null;

    /// <summary>
    /// Whether this policy keeps any revision that the other policy would drop, for an existing or a deleted key.
    /// </summary>
    /// <param name="other">Null: no policy.</param>
    internal bool KeepsMoreThan(HistoryPolicy? other) => other is null || Count > other.Count
        || (Age ?? TimeSpan.MaxValue) > (other.Age ?? TimeSpan.MaxValue)
        || (Age ?? Limits.DeletedHistoryAge) > (other.Age ?? Limits.DeletedHistoryAge);
}
