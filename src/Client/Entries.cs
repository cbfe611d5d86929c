using System.Diagnostics.CodeAnalysis;

namespace OrleansKv.Client;

/// <summary>A key in a list.</summary>
/// <param name="Key">The key.</param>
/// <param name="Revision">Its revision, for a compare and set.</param>
/// <param name="Value">Null if the list was requested without values.</param>
/// <param name="ExpiresAt">Time of expiry, on the clock of the nodes; null: never.</param>
public sealed record KeyEntry(string Key, long Revision, Value? Value, DateTimeOffset? ExpiresAt);

/// <summary>A key in a typed list.</summary>
/// <param name="Key">The key.</param>
/// <param name="Revision">Its revision, for a compare and set.</param>
/// <param name="Value">The default of the type if there is an error.</param>
/// <param name="ExpiresAt">Time of expiry, on the clock of the nodes; null: never.</param>
/// <param name="Error">Why the stored value is not JSON of the type; null if it is.</param>
public sealed record KeyEntry<T>(string Key, long Revision, T? Value, DateTimeOffset? ExpiresAt, string? Error)
{
    /// <summary>Whether the stored value is JSON of the type.</summary>
    [MemberNotNullWhen(true, nameof(Value))]
    [MemberNotNullWhen(false, nameof(Error))]
    public bool IsReadable => Error is null;
}

/// <summary>One page of a list.</summary>
/// <param name="Entries">There may be fewer than the limit although more follow.</param>
/// <param name="Cursor">The <see cref="ListQuery.After"/> of the next page; null if this is the last one.</param>
/// <param name="Count">The number of keys that it covers, also if the query was only for their number.</param>
public sealed record EntryPage(IReadOnlyList<KeyEntry> Entries, string? Cursor, long Count);

/// <summary>A value with the revision that a compare and set needs.</summary>
/// <param name="Value">The value.</param>
/// <param name="Revision">The revision of the key when it was read or stored.</param>
/// <param name="ExpiresAt">Time of expiry, on the clock of the nodes; null: never, or unknown after an update.</param>
public sealed record Entry<T>(T Value, long Revision, DateTimeOffset? ExpiresAt);
