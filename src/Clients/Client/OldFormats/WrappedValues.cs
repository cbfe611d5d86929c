using System.Text.Json;
using System.Text.Json.Serialization;

namespace OrleansKv.Client;

/// <summary>
/// Unwraps values written by versions up to 0.6, whose typed calls serialized a <see cref="Value"/> as JSON with its
/// two properties. A typed read thus still returns the original Value.
/// </summary>
[JsonSourceGenerationOptions(
    JsonSerializerDefaults.Web, UnmappedMemberHandling = JsonUnmappedMemberHandling.Disallow,
    RespectRequiredConstructorParameters = true)]
[JsonSerializable(typeof(Value))]
internal sealed partial class WrappedValues : JsonSerializerContext
{
    public static Value Unwrap(Value stored)
    {
        var start = stored.Bytes.Span.TrimStart("{ \t\r\n"u8);
        var mayBeWrapped = start.StartsWith("\"bytes\""u8) || start.StartsWith("\"Bytes\""u8);
        if (stored.ContentType != OrleansKv.Value.Json || !mayBeWrapped) return stored;
        try
        {
            return JsonSerializer.Deserialize(stored.Bytes.Span, Default.Value)!;
        }
        catch (Exception e) when (e is JsonException or ArgumentException)
        {
            return stored;
        }
    }
}
