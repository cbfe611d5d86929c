using System.Diagnostics.CodeAnalysis;

namespace OrleansKv.Client;

/// <summary>A key with its revision, expiry and optionally its value, as a listing returns it.</summary>
/// <param name="Key">The key.</param>
/// <param name="Revision">Its revision, for a compare and set.</param>
/// <param name="Value">The value, or null if the list was requested without values.</param>
/// <param name="ExpiresAt">When the key expires, by the nodes' clocks; null if it never does.</param>
public sealed record KeyEntry(string Key, long Revision, Value? Value, DateTimeOffset? ExpiresAt);

/// <summary>A listed key with its revision, its expiry, and its value deserialized to a .NET type.</summary>
/// <param name="Key">The key.</param>
/// <param name="Revision">Its revision, for a compare and set.</param>
/// <param name="Value">The deserialized value, or the type's default if the value could not be deserialized.</param>
/// <param name="ExpiresAt">When the key expires, by the nodes' clocks; null if it never does.</param>
/// <param name="Error">Why the stored value could not be deserialized; null on success.</param>
public sealed record KeyEntry<T>(string Key, long Revision, T? Value, DateTimeOffset? ExpiresAt, string? Error)
{
    /// <summary>Whether the stored value could be deserialized to the requested type.</summary>
    [MemberNotNullWhen(true, nameof(Value))]
    [MemberNotNullWhen(false, nameof(Error))]
    public bool IsReadable => Error is null;
}
