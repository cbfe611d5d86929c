using System.Text.Json;

namespace OrleansKv.Providers;

/// <summary>Records as values. The names of their properties are stored, and must never change.</summary>
internal static class JsonRows
{
    public static Value Encode<T>(T row) => new(JsonSerializer.SerializeToUtf8Bytes(row), Value.Json);

    public static T Decode<T>(Value value) => JsonSerializer.Deserialize<T>(value.Bytes.Span)!;
}
