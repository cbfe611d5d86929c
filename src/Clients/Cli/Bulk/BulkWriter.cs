using System.Buffers;
using System.Globalization;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Unicode;
using OrleansKv.Backups;

namespace OrleansKv.Cli.Bulk;

/// <summary>
/// Writes entries as the JSON lines of an export, which <see cref="BulkLine"/> reads back byte for byte.
/// </summary>
internal static class BulkWriter
{
    private static readonly JsonWriterOptions Writing =
        new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    /// <summary>Writes the line of one entry.</summary>
    /// <param name="cluster">The exported cluster, which the line of a lock's holder names.</param>
    public static void Write(IBufferWriter<byte> output, BackupEntryView entry, string? cluster)
    {
        var isJsonLine = entry.ContentType.SequenceEqual("application/json"u8) && FitsLine(entry.Value);
        if (isJsonLine && !IsString(entry.Value) && entry.ExpiresAt == 0 && !JsonString.NeedsEscapes(entry.Key))
        {
            Copy(output, entry.Key, entry.Value);
            return;
        }
        using (var writer = new Utf8JsonWriter(output, Writing))
        {
            writer.WriteStartObject();
            writer.WritePropertyName("key");
            writer.WriteRawValue(JsonString.Quote(Encoding.UTF8.GetString(entry.Key)), skipInputValidation: true);
            WriteValue(writer, new(entry.Value.ToArray(), Encoding.UTF8.GetString(entry.ContentType)));
            if (entry.ExpiresAt != 0)
                ValueJson.WriteExpiry(writer, DateTimeOffset.FromUnixTimeMilliseconds(entry.ExpiresAt));
            if (IsLockHolder(entry)) writer.WriteString("cluster", cluster);
            writer.WriteEndObject();
        }
        output.Write("\n"u8);
    }

    public static bool IsLockHolder(BackupEntryView entry) =>
        entry.ExpiresAt != 0 && Encoding.UTF8.GetString(entry.Key) is var key && LockClaims.IsHolderKey(key)
        && LockClaims.IsClaim(key, new(entry.Value.ToArray(), Value.Json), expires: true);

    /// <summary>Writes the properties of a parsed entry in the export format.</summary>
    public static void WriteMembers(Utf8JsonWriter writer, BulkEntry entry)
    {
        writer.WriteString("key", entry.Key);
        WriteValue(writer, entry.Value);
        if (entry.ExpiresAt is { } at) writer.WriteString("expiresAt", at.UtcDateTime);
    }

    /// <summary>Whether the bytes are JSON that a line can hold without losing white space.</summary>
    private static bool FitsLine(ReadOnlySpan<byte> json) => !json.ContainsAny("\r\n"u8)
        && json.Trim(" \t"u8).Length == json.Length && Utf8.IsValid(json) && ValueJson.IsWellFormed(json);

    private static bool IsString(ReadOnlySpan<byte> json) => json is [(byte)'"', ..];

    /// <summary>The fast path for the usual entry: a key without escapes, one line of JSON, and no expiry.</summary>
    private static void Copy(IBufferWriter<byte> output, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        output.Write("{\"key\":\""u8);
        output.Write(key);
        output.Write("\",\"value\":"u8);
        output.Write(value);
        output.Write("}\n"u8);
    }

    /// <summary>
    /// Writes a value with its content type. One-line JSON omits the type, unless it is a string, which could be taken
    /// for text. Other JSON is written as base64, because its white space is part of the value.
    /// </summary>
    private static void WriteValue(Utf8JsonWriter writer, Value value)
    {
        var bytes = value.Bytes.Span;
        var isText = Utf8.IsValid(bytes);
        if (value.ContentType == Value.Json && FitsLine(bytes))
        {
            ValueJson.Write(writer, value, withType: IsString(bytes));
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
    public static bool NeedsEscapes(ReadOnlySpan<byte> utf8) =>
        utf8.ContainsAny((byte)'"', (byte)'\\') || utf8.ContainsAnyInRange((byte)0, (byte)0x1f);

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
