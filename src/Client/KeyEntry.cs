using System.Diagnostics.CodeAnalysis;

namespace OrleansKv.Client;

/// <summary>A key with its revision, expiry and optionally its value, as a listing returns it.</summary>
/// <param name="Key">The key.</param>
/// <param name="Revision">Its revision, for a compare and set.</param>
/// <param name="Value">The value, or null if the list was requested without values.</param>
/// <param name="ExpiresAt">Time of expiry, on the clock of the nodes; null: never.</param>
public sealed record KeyEntry(string Key, long Revision, Value? Value, DateTimeOffset? ExpiresAt);

/// <summary>A listed key with its revision, its expiry, and its value deserialized to a .NET type.</summary>
/// <param name="Key">The key.</param>
/// <param name="Revision">Its revision, for a compare and set.</param>
/// <param name="Value">The deserialized value, or the type's default if the value could not be deserialized.</param>
/// <param name="ExpiresAt">Time of expiry, on the clock of the nodes; null: never.</param>
/// <param name="Error">Why the stored value is not JSON of the type; null if it is.</param>
public sealed record KeyEntry<T>(string Key, long Revision, T? Value, DateTimeOffset? ExpiresAt, string? Error)
{
    /// <summary>Whether the stored value could be deserialized to the requested type.</summary>
    [MemberNotNullWhen(true, nameof(Value))]
    [MemberNotNullWhen(false, nameof(Error))]
    public bool IsReadable => Error is null;
}
