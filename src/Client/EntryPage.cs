namespace OrleansKv.Client;

/// <summary>One page of a list.</summary>
/// <param name="Entries">There may be fewer than the limit although more follow.</param>
/// <param name="Cursor">The <see cref="ListQuery.After"/> of the next page; null if this is the last one.</param>
/// <param name="Count">The number of keys that it covers, also if the query was only for their number.</param>
public sealed record EntryPage(IReadOnlyList<KeyEntry> Entries, string? Cursor, long Count);
