namespace OrleansKv;

/// <summary>One page of keys with their histories, including deleted keys that still have one.</summary>
/// <param name="Keys">In the order of their UTF-8 bytes. A page may be empty although more follow.</param>
/// <param name="Cursor">The key after which the next page starts; null if this is the last page.</param>
internal sealed record HistoryPage(IReadOnlyList<ListedHistory> Keys, string? Cursor);

/// <summary>A key of a page with its history, which has at least one revision.</summary>
internal sealed record ListedHistory(Key Key, KeyHistory History);
