using System.Buffers;
using System.Globalization;
using System.Runtime.InteropServices;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Unicode;

namespace OrleansKv.Cli.Bulk;

/// <summary>
/// Writes entries as the JSON lines of an export, which <see cref="BulkLine"/> reads back byte for byte.
/// </summary>
internal static class BulkWriter
{
    private static readonly JsonWriterOptions Writing =
        new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    public static void Write(IBufferWriter<byte> output, JsonElement entry)
    {
        if (TryCopy(output, entry)) return;
        using (var writer = new Utf8JsonWriter(output, Writing))
        {
            writer.WriteStartObject();
            writer.WritePropertyName("key");
            writer.WriteRawValue(JsonString.Quote(entry.GetProperty("key").GetString()!));
            WriteValue(writer, ValueJson.Read(entry)!);
            if (ValueJson.Text(entry, "expiresAt") is { } at) writer.WriteString("expiresAt", at);
            writer.WriteEndObject();
        }
        output.Write("\n"u8);
    }

    /// <summary>Writes the properties of a parsed entry in the export format.</summary>
    public static void WriteMembers(Utf8JsonWriter writer, BulkEntry entry)
    {
        writer.WriteString("key", entry.Key);
        WriteValue(writer, entry.Value);
        if (entry.ExpiresAt is { } at) writer.WriteString("expiresAt", at.UtcDateTime);
    }

    /// <summary>
    /// The fast path for the usual entry, one line of JSON without an expiry: copies its key and value straight from
    /// the listing. Returns false for other entries.
    /// </summary>
    private static bool TryCopy(IBufferWriter<byte> output, JsonElement entry)
    {
        var key = JsonMarshal.GetRawUtf8Value(entry.GetProperty("key"u8));
        var value = JsonMarshal.GetRawUtf8Value(entry.GetProperty("value"u8));
        if (key.Contains((byte)'\\') || value.ContainsAny("\r\n"u8)
            || !entry.TryGetProperty("contentType"u8, out var type) || !type.ValueEquals("application/json"u8)
            || entry.TryGetProperty("encoding"u8, out _) || entry.TryGetProperty("expiresAt"u8, out _))
            return false;
        output.Write("{\"key\":"u8);
        output.Write(key);
        output.Write(",\"value\":"u8);
        output.Write(value);
        output.Write("}\n"u8);
        return true;
    }

    /// <summary>
    /// Writes a value with its content type, which plain one-line JSON omits. Other JSON is written as base64, because
    /// its line breaks are part of the value, and an entry must fit on one line.
    /// </summary>
    private static void WriteValue(Utf8JsonWriter writer, Value value)
    {
        var bytes = value.Bytes.Span;
        var isText = Utf8.IsValid(bytes);
        if (isText && value.ContentType == Value.Json && !bytes.ContainsAny("\r\n"u8))
        {
            ValueJson.Write(writer, value, withType: false);
            return;
        }
        if (isText && !ValueJson.IsJson(value.ContentType))
        {
            writer.WritePropertyName("value");
            writer.WriteRawValue(JsonString.Quote(Encoding.UTF8.GetString(bytes)), skipInputValidation: true);
        }
        else
        {
            writer.WriteBase64String("base64", bytes);
        }
        writer.WriteString("contentType", value.ContentType);
    }
}

/// <summary>
/// Writes text as JSON with only the escapes that JSON requires: the framework's encoders escape every character
/// outside the basic plane, but an export should have the same text as the import.
/// </summary>
internal static class JsonString
{
    public static string Quote(string text)
    {
        var json = new StringBuilder(text.Length + 2).Append('"');
        foreach (var c in text) Append(json, c);
        return json.Append('"').ToString();
    }

    private static void Append(StringBuilder json, char c)
    {
        switch (c)
        {
            case '"': json.Append("\\\""); break;
            case '\\': json.Append("\\\\"); break;
            case '\n': json.Append("\\n"); break;
            case '\r': json.Append("\\r"); break;
            case '\t': json.Append("\\t"); break;
            case < ' ': json.Append(CultureInfo.InvariantCulture, $"\\u{(int)c:x4}"); break;
            default: json.Append(c); break;
        }
    }
}
