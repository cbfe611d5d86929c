namespace OrleansKv.Client;

/// <summary>One page of a key listing.</summary>
/// <param name="Entries">The keys on this page. There may be fewer than the limit even if more pages follow.</param>
/// <param name="Cursor">The <see cref="ListQuery.After"/> of the next page; null if this is the last one.</param>
/// <param name="Count">The number of keys that the page covers. It is also set for a query that only counts.</param>
public sealed record EntryPage(IReadOnlyList<KeyEntry> Entries, string? Cursor, long Count);
