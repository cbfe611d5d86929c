using System.Text.Json;

namespace OrleansKv.Providers;

/// <summary>
/// Converts records to and from JSON values. Their property names are persisted, and must never change.
/// </summary>
internal static class JsonRows
{
    public static Value Encode<T>(T row) => new(JsonSerializer.SerializeToUtf8Bytes(row), Value.Json);

    public static T Decode<T>(Value value) => JsonSerializer.Deserialize<T>(value.Bytes.Span)!;
}
