using System.Text;
using System.Text.Json;

namespace OrleansKv;

/// <summary>
/// An item of a folder listing: a key, or a folder, which stands for the keys that share a prefix up to a separator.
/// </summary>
/// <param name="Name">The whole key, or the whole prefix with its separator.</param>
/// <param name="IsFolder">False for a key, which may end with a separator too.</param>
/// <param name="Keys">1 for a key; for a folder, the keys at any depth. Null unless sizes were requested.</param>
/// <param name="Bytes">
/// The size of the names, values and histories of these keys, without compression. Null unless sizes were requested.
/// </param>
public sealed record FolderEntry(string Name, bool IsFolder, long? Keys = null, long? Bytes = null)
{
    /// <summary>How many of this entry's bytes are taken by key histories, including those of deleted keys.</summary>
    public long HistoryBytes { get; init; }

    /// <summary>
    /// Creates the entry of a key with a history. A deleted key adds to the bytes, but not to the key count.
    /// </summary>
    internal static FolderEntry OfKey(string key, KeyHistory history)
    {
        var (name, value) = (Encoding.UTF8.GetByteCount(key), history.Revisions[0].Value);
        return new(key, false, value is null ? 0 : 1, name + (value?.Bytes.Length ?? 0) + history.Bytes)
        {
            HistoryBytes = history.Bytes + (value is null ? name : 0),
        };
    }

    internal static FolderEntry OfKey(string key, Value? value) => value is null
        ? new(key, false)
        : new(key, false, 1, Encoding.UTF8.GetByteCount(key) + value.Bytes.Length);

    internal static FolderEntry Read(JsonElement json) => new(
        json.GetProperty("name"u8).GetString()!, json.GetProperty("folder"u8).GetBoolean(),
        json.TryGetProperty("keys"u8, out var keys) ? keys.GetInt64() : null,
        json.TryGetProperty("bytes"u8, out var bytes) ? bytes.GetInt64() : null)
    {
        HistoryBytes = json.TryGetProperty("historyBytes"u8, out var history) ? history.GetInt64() : 0,
    };

    internal void WriteMembers(Utf8JsonWriter json)
    {
        json.WriteString("name"u8, Name);
        json.WriteBoolean("folder"u8, IsFolder);
        if (Keys is { } keys) json.WriteNumber("keys"u8, keys);
        if (Bytes is { } bytes) json.WriteNumber("bytes"u8, bytes);
        if (HistoryBytes > 0) json.WriteNumber("historyBytes"u8, HistoryBytes);
    }

    internal FolderEntry Plus(FolderEntry more) => this with
    {
        Keys = Keys + more.Keys,
        Bytes = Bytes + more.Bytes,
        HistoryBytes = HistoryBytes + more.HistoryBytes,
    };
}
