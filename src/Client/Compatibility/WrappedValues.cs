using System.Text.Json;
using System.Text.Json.Serialization;

namespace OrleansKv.Client;

/// <summary>
/// Up to 0.6, a typed call stored a <see cref="Value"/> as the JSON of its two properties. A typed read of a Value
/// still returns what such a call was given.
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
