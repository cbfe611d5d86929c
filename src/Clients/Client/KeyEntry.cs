using System.Diagnostics.CodeAnalysis;
using System.Text;
using System.Text.Json;

namespace OrleansKv.Client;

/// <summary>A key with its revision, expiry and optionally its value, as a listing returns it.</summary>
/// <param name="Key">The key.</param>
/// <param name="Revision">Its revision, for a compare and set.</param>
/// <param name="Value">The value, or null if the list was requested without values.</param>
/// <param name="ExpiresAt">When the key expires, by the nodes' clocks; null if it never does.</param>
public sealed record KeyEntry(string Key, long Revision, Value? Value, DateTimeOffset? ExpiresAt)
{
    /// <summary>The stored value.</summary>
    /// <exception cref="InvalidOperationException">The list was requested without values.</exception>
    public Value Value
    {
        get => ValueOrNull ?? throw new InvalidOperationException(
            $"The key {Key} was listed without its value: pass values: true to the listing.");
        init => ValueOrNull = value;
    }

    internal Value? ValueOrNull { get; private init; } = Value;

    /// <summary>Replaces the generated method, which would make ToString throw.</summary>
    private bool PrintMembers(StringBuilder builder)
    {
        builder.Append($"Key = {Key}, Revision = {Revision}, Value = {ValueOrNull}, ExpiresAt = {ExpiresAt}");
        return true;
    }
}

/// <summary>A listed key with its revision, its expiry, and its value deserialized to a .NET type.</summary>
/// <param name="Key">The key.</param>
/// <param name="Revision">Its revision, for a compare and set.</param>
/// <param name="Value">The deserialized value; unused if there is an error.</param>
/// <param name="ExpiresAt">When the key expires, by the nodes' clocks; null if it never does.</param>
/// <param name="Error">Why the stored value could not be deserialized; null on success.</param>
public sealed record KeyEntry<T>(string Key, long Revision, T? Value, DateTimeOffset? ExpiresAt, string? Error)
{
    private readonly T? _value = Value;

    /// <summary>The deserialized value.</summary>
    /// <exception cref="JsonException">The stored value could not be deserialized: see <see cref="Error"/>.</exception>
    public T Value
    {
        get => IsReadable ? _value! : throw new JsonException($"The key {Key} cannot be read. {Error}");
        init => _value = value;
    }

    /// <summary>Whether the stored value could be deserialized to the requested type.</summary>
    [MemberNotNullWhen(false, nameof(Error))]
    public bool IsReadable => Error is null;

    /// <summary>Replaces the generated method, which would make ToString throw.</summary>
    private bool PrintMembers(StringBuilder builder)
    {
        var content = IsReadable ? $"Value = {_value}" : $"Error = {Error}";
        builder.Append($"Key = {Key}, Revision = {Revision}, {content}, ExpiresAt = {ExpiresAt}");
        return true;
    }
}
