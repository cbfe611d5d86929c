namespace OrleansKv;

/// <summary>A request for one page of keys.</summary>
/// <param name="Prefix">Only keys with this prefix; empty: all keys.</param>
/// <param name="After">The cursor of the previous page; null for the first page.</param>
/// <param name="Limit">The maximum page size, 1 to <see cref="Limits.PageKeys"/>.</param>
public sealed record ListQuery(string Prefix, string? After, int Limit)
{
    /// <inheritdoc cref="KeyRange.From"/>
    public string? From { get; init; }

    /// <inheritdoc cref="KeyRange.To"/>
    public string? To { get; init; }

    /// <inheritdoc cref="KeyRange.Descending"/>
    public bool Descending { get; init; }

    /// <summary>Whether the query asks for keys, for their count, or for the next key of a queue.</summary>
    public ListMode Mode { get; init; }

    /// <inheritdoc cref="KeyRange.Consistency"/>
    /// <remarks>The cursor of a snapshot is not a key: pass it unchanged, with the same range and direction.</remarks>
    public Consistency Consistency { get; init; }

    internal bool IsSnapshot => Consistency == Consistency.Snapshot;

    /// <summary>Whether the query is a simple ascending listing by prefix.</summary>
    internal bool IsPlain =>
        string.IsNullOrEmpty(From) && To is null && !Descending && Mode == ListMode.Keys && !IsSnapshot;

    /// <summary>The request for the first page of a range.</summary>
    public static ListQuery Of(KeyRange range, int limit) => new(range.Prefix, null, limit)
    {
        From = range.From,
        To = range.To,
        Descending = range.Descending,
        Consistency = range.Consistency,
    };

    /// <summary>Whether the key is in the range, and beyond the previous page.</summary>
    public bool Includes(string key) => key.StartsWith(Prefix, StringComparison.Ordinal)
        && (From is null || KeyOrder.Instance.Compare(key, From) >= 0)
        && (To is null || KeyOrder.Instance.Compare(key, To) < 0)
        && (After is null || KeyOrder.Instance.Compare(key, After) * (Descending ? -1 : 1) > 0);

    /// <exception cref="ArgumentException">A client must not ask this; the message says why.</exception>
    internal ListQuery Checked()
    {
        Key.CheckPrefix(Prefix);
        if (From is not null) Key.CheckPrefix(From, "from");
        if (To is not null) Key.CheckPrefix(To, "to");
        if (After is not null && !IsSnapshot) Key.Existing(After, "after");
        if (Problem is { } problem) throw new ArgumentException(problem);
        return this;
    }

    /// <summary>Why the limit, the mode or the combination of bounds is invalid; null if they are valid.</summary>
    internal string? Problem => this switch
    {
        { Limit: < 1 or > Limits.PageKeys } => $"A page has 1 to {Limits.PageKeys} keys.",
        { Mode: < ListMode.Keys or > ListMode.Next } => $"{Mode} is not a mode of listing.",
        { Consistency: not (Consistency.Linearizable or Consistency.Snapshot) } =>
            "The consistency of a listing is linearizable (the default) or snapshot.",
        { Mode: ListMode.Next, IsSnapshot: true } => "The next key of a queue cannot be read from a snapshot.",
        { To: "" } => "No key is below an empty 'to': omit it for a range without an upper bound.",
        { From: not null, To: not null } when KeyOrder.Instance.Compare(From, To) > 0 =>
            "'from' is above 'to'. 'from' is the lower bound, also when keys are listed backward: swap them.",
        _ => null,
    };
}

/// <summary>
/// What a listing returns: keys, their count, or the next key of a queue. The numbers are sent between processes.
/// </summary>
public enum ListMode
{
    /// <summary>The keys with their entries, each read linearizably.</summary>
    Keys = 0,

    /// <summary>
    /// Only <see cref="ListResult.Count"/>: no value is read, and the limit does not apply. A key that is created or
    /// deleted meanwhile may or may not be counted.
    /// </summary>
    Count = 1,

    /// <summary>
    /// One key for a queue worker: the first that no other caller was given within the last second or, failing that,
    /// the very first. The key is not reserved; it belongs to whichever caller deletes it at its revision.
    /// </summary>
    Next = 2,
}
