using System.Runtime.InteropServices;
using System.Text;
using System.Text.Json;
using System.Text.Unicode;

namespace OrleansKv;

/// <summary>
/// Writes and reads a stored value as members of a JSON object. "value" holds JSON unchanged, other UTF-8 as a string,
/// and anything else as base64 with "encoding":"base64". "contentType" tells JSON from text.
/// </summary>
internal static class ValueJson
{
    /// <summary>
    /// The maximum nesting of a JSON value. Our reader could handle more, but other parsers are recursive.
    /// </summary>
    public const int Depth = 1000;

    /// <summary>
    /// Parser options that allow the most deeply nested value, plus the levels of the JSON document around it.
    /// </summary>
    public static readonly JsonDocumentOptions Deep = new() { MaxDepth = Depth + 10 };

    private static readonly JsonReaderOptions Reading = new() { MaxDepth = Depth };

    /// <summary>The white space that JSON allows between tokens.</summary>
    public static ReadOnlySpan<byte> Space => " \t\r\n"u8;

    /// <summary>
    /// Whether a node stores this content type as <see cref="Value.Json"/>; case and parameters are ignored.
    /// </summary>
    public static bool IsJson(string contentType) =>
        contentType.AsSpan().Trim().StartsWith(Value.Json, StringComparison.OrdinalIgnoreCase)
        && contentType.AsSpan().Trim()[Value.Json.Length..].TrimStart() is "" or [';', ..];

    /// <summary>Whether a media type is JSON, or is based on it, as application/ld+json is.</summary>
    public static bool IsBasedOnJson(string type) =>
        IsJson(type) || type.Split(';')[0].Trim().EndsWith("+json", StringComparison.OrdinalIgnoreCase);

    /// <summary>
    /// Whether a value is JSON that begins or ends with white space, which a member of a JSON request cannot carry.
    /// </summary>
    public static bool IsPadded(Value value) =>
        value.Bytes.Span.Trim(Space).Length != value.Bytes.Length && IsJson(value.ContentType);

    /// <summary>Writes "value", "encoding" if it is needed, and "contentType" if it is asked for.</summary>
    public static void Write(Utf8JsonWriter json, Value value, bool withType = true)
    {
        var bytes = value.Bytes.Span;
        json.WritePropertyName("value"u8);
        if (!Utf8.IsValid(bytes))
        {
            json.WriteBase64StringValue(bytes);
            json.WriteString("encoding"u8, "base64"u8);
        }
        else if (value.ContentType == Value.Json && IsWellFormed(bytes))
        {
            json.WriteRawValue(bytes, skipInputValidation: true);
        }
        else
        {
            json.WriteStringValue(bytes);
        }
        if (withType) json.WriteString("contentType"u8, value.ContentType);
    }

    /// <summary>
    /// Writes a value for a request that will store it. A value with the JSON media type must be valid JSON.
    /// </summary>
    /// <exception cref="JsonException">The media type is JSON, but the bytes are not.</exception>
    public static void WriteToStore(Utf8JsonWriter json, Value value)
    {
        if (!IsJson(value.ContentType))
        {
            Write(json, value);
            return;
        }
        JsonDocument.Parse(value.Bytes, Deep).Dispose();
        if (IsPadded(value))
        {
            json.WriteBase64String("value"u8, value.Bytes.Span);
            json.WriteString("encoding"u8, "base64"u8);
            json.WriteString("contentType"u8, Value.Json);
            return;
        }
        json.WritePropertyName("value"u8);
        json.WriteRawValue(value.Bytes.Span, skipInputValidation: true);
    }

    /// <summary>Reads what <see cref="Write"/> has written.</summary>
    /// <returns>Null if the object has no "value".</returns>
    /// <exception cref="JsonException">It is not in that form.</exception>
    public static Value? Read(JsonElement holder)
    {
        if (!holder.TryGetProperty("value"u8, out var value)) return null;
        var (type, encoding) = (Text(holder, "contentType") ?? Value.Json, Text(holder, "encoding"));
        var member = JsonMarshal.GetRawUtf8Value(value);
        if (encoding is null && (type == Value.Json || value.ValueKind != JsonValueKind.String))
            return new(WithPadding(member, JsonMarshal.GetRawUtf8Value(holder)).ToArray(), type);
        // Text without escapes already consists of the value's bytes.
        if (encoding is null && !member.Contains((byte)'\\') && Utf8.IsValid(member))
            return new(member[1..^1].ToArray(), type);
        return Decode(member, encoding, out var bytes) is { } error ? throw new JsonException(error) : new(bytes, type);
    }

    /// <summary>
    /// Extends a member's text over the white space around it. A node writes none of its own, so it is the value's.
    /// </summary>
    private static ReadOnlySpan<byte> WithPadding(ReadOnlySpan<byte> member, ReadOnlySpan<byte> holder)
    {
        if (!holder.Overlaps(member, out var at)) return member;
        var start = holder[..at].TrimEnd(Space).Length;
        return holder[start..^holder[(at + member.Length)..].TrimStart(Space).Length];
    }

    /// <summary>Decodes the bytes of a non-JSON value from the "value" member, which holds text or base64.</summary>
    /// <param name="member">The JSON text of "value".</param>
    /// <returns>What is wrong; null if nothing is.</returns>
    public static string? Decode(ReadOnlySpan<byte> member, string? encoding, out byte[] bytes)
    {
        bytes = [];
        var reader = new Utf8JsonReader(member);
        if (!reader.Read() || reader.TokenType != JsonTokenType.String) return "The member \"value\" must be a string.";
        if (encoding is not (null or "base64")) return "\"encoding\" must be \"base64\" or absent.";
        try
        {
            var text = reader.GetString()!;
            bytes = encoding is null ? Encoding.UTF8.GetBytes(text) : Convert.FromBase64String(text);
            return null;
        }
        catch (FormatException)
        {
            return "\"value\" is not valid base64.";
        }
        catch (InvalidOperationException)
        {
            return "The member \"value\" has an unpaired surrogate, which is not valid Unicode.";
        }
    }

    public static void WriteExpiry(Utf8JsonWriter json, DateTimeOffset? expiresAt)
    {
        if (expiresAt is { } at) json.WriteString("expiresAt"u8, at.UtcDateTime);
    }

    public static DateTimeOffset? ExpiryOf(JsonElement holder) =>
        holder.TryGetProperty("expiresAt"u8, out var at) && at.ValueKind == JsonValueKind.String
            ? at.GetDateTimeOffset()
            : null;

    /// <returns>Null if the object has no such string.</returns>
    public static string? Text(JsonElement holder, string name) =>
        holder.TryGetProperty(name, out var value) && value.ValueKind == JsonValueKind.String
            ? value.GetString()
            : null;

    /// <summary>
    /// Whether the bytes are valid JSON. A value that was not stored over HTTP may have the JSON media type without
    /// being JSON, and would corrupt the response.
    /// </summary>
    public static bool IsWellFormed(ReadOnlySpan<byte> bytes)
    {
        try
        {
            var reader = new Utf8JsonReader(bytes, Reading);
            while (reader.Read()) { }
            return true;
        }
        catch (JsonException)
        {
            return false;
        }
    }
}
