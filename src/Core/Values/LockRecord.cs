using System.Buffers;
using System.Text;
using System.Text.Json;

namespace OrleansKv;

/// <summary>The value of the holder's key, as JSON.</summary>
/// <param name="Id">A unique id of the acquiring call; null if the value was not written by a lock client.</param>
/// <param name="Token">
/// The fencing token. Null until the first renewal; until then, the key's revision is the token.
/// </param>
internal sealed record LockRecord(string Value, string? Id, long? Token)
{
    /// <summary>What a restore stores in place of a saved holder. No process holds this lock, or renews it.</summary>
    public static readonly LockRecord Reservation = new("(reserved by a restore)", "restore", null);

    /// <summary>
    /// Parses the value of a holder key. A value in another format also holds the lock, and is read as text.
    /// </summary>
    public static LockRecord Read(Value stored)
    {
        try
        {
            using var json = JsonDocument.Parse(stored.Bytes);
            var root = json.RootElement;
            if (root.TryGetProperty("value", out var value) && root.TryGetProperty("id", out var id))
                return new(
                    value.GetString() ?? "", id.GetString(),
                    root.TryGetProperty("token", out var token) ? token.GetInt64() : null);
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException or FormatException)
        {
            // Not JSON, or members of other types.
        }
        return new(Encoding.UTF8.GetString(stored.Bytes.Span), null, null);
    }

    /// <summary>The fencing token, given the revision at which the holder key has this value.</summary>
    public long TokenAt(long revision) => Token ?? revision;

    public Value ToValue()
    {
        var buffer = new ArrayBufferWriter<byte>();
        using (var json = new Utf8JsonWriter(buffer))
        {
            json.WriteStartObject();
            json.WriteString("value", Value);
            json.WriteString("id", Id);
            if (Token is { } token) json.WriteNumber("token", token);
            json.WriteEndObject();
        }
        return new(buffer.WrittenMemory, OrleansKv.Value.Json);
    }
}
