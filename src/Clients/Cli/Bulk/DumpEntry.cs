using System.Text;
using System.Text.Json;
using System.Text.Unicode;
using OrleansKv.Cli.Store;

namespace OrleansKv.Cli.Bulk;

/// <summary>
/// An entry as etcd or Consul writes it in JSON. It is recognized by members that ours never have, so it may come
/// from a whole dump or from a part that jq has selected. Values are base64, and get a type as with 'kv set @file'.
/// </summary>
internal static class DumpEntry
{
    private const string NotEncoded =
        "the value must be base64, but looks like plain text: encode it, or if it is binary data, write the entry "
        + "with only \"key\" and \"base64\"";

    private static readonly string[] EtcdMarks = ["create_revision", "mod_revision"];

    private static readonly string[] EtcdMembers = [.. EtcdMarks, "key", "value", "version", "lease"];

    /// <summary>
    /// The property names of a Consul entry. They are lowercase in 'consul kv export', and capitalized in its HTTP API.
    /// </summary>
    private static readonly string[] ConsulMembers =
        ["key", "value", "flags", "namespace", "partition", "session", "lockindex", "createindex", "modifyindex"];

    /// <returns>The parsed entry; null if it comes from neither etcd nor Consul.</returns>
    /// <exception cref="FormatException">It cannot be imported; the message says why.</exception>
    public static BulkEntry? Parse(JsonElement entry, DumpOrigin origin) =>
        IsOfEtcd(entry) ? OfEtcd(MembersOf(entry, EtcdMembers, "etcd"), origin)
        : HasFlags(entry) || (origin == DumpOrigin.Consul && MayBeOfConsul(entry))
            ? OfConsul(MembersOf(entry, ConsulMembers, "Consul"))
            : null;

    /// <summary>Infers from one entry which store exported its file.</summary>
    public static DumpOrigin OriginOf(ReadOnlyMemory<byte> json)
    {
        try
        {
            using var document = JsonDocument.Parse(json, ValueJson.Deep);
            var entry = document.RootElement;
            if (IsOfEtcd(entry))
                return entry.TryGetProperty("value", out var value) && value.GetString() is { Length: > 0 }
                    ? DumpOrigin.EtcdWithValues
                    : DumpOrigin.Unknown;
            if (HasFlags(entry)) return DumpOrigin.Consul;
            // Consul writes null for a folder, so that proves nothing.
            if (entry.TryGetProperty("value", out var given) && given.ValueKind == JsonValueKind.Null)
                return DumpOrigin.Unknown;
            return !MayBeOfConsul(entry) ? DumpOrigin.Other
                : entry.TryGetProperty("flags", out _) ? DumpOrigin.Consul // as text or null
                : DumpOrigin.Unknown;
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            return DumpOrigin.Unknown; // it is rejected when it is parsed
        }
    }

    /// <summary>
    /// Whether an entry that is read as ours may be one of Consul without flags. Many words, such as "true", are valid
    /// base64 by chance, so the value must also have padding or decode to text.
    /// </summary>
    public static bool IsAmbiguous(JsonElement entry, DumpOrigin origin)
    {
        try
        {
            if (origin != DumpOrigin.Unknown || !MayBeOfConsul(entry)) return false;
        }
        catch (InvalidOperationException)
        {
            return false; // a string with an unpaired surrogate is a valid JSON value, and is not base64
        }
        var value = entry.GetProperty("value");
        if (value.GetString()!.EndsWith('=')) return true;
        var bytes = value.GetBytesFromBase64();
        return bytes.Length > 0 && IsReadable(bytes);
    }

    /// <summary>Returns the key of a dump entry, decoding etcd's base64; null if the entry has no key.</summary>
    public static string? KeyOf(JsonElement entry) =>
        !entry.TryGetProperty("key", out var key) && !entry.TryGetProperty("Key", out key) ? null
        : IsOfEtcd(entry) && key.TryGetBytesFromBase64(out var bytes) && Utf8.IsValid(bytes)
            ? Encoding.UTF8.GetString(bytes)
            : key.GetString();

    private static bool IsReadable(byte[] bytes) => Utf8.IsValid(bytes)
        && Encoding.UTF8.GetString(bytes).All(next => !char.IsControl(next) || char.IsWhiteSpace(next));

    /// <summary>
    /// Decodes the value. It rejects a word that is valid base64 only by chance, such as 8080 or true. Real base64 of
    /// binary data mixes both cases at random, about 40% of it being capitals, and often ends with padding.
    /// </summary>
    private static byte[]? ValueOf(Dictionary<string, JsonElement> members, string store)
    {
        var decoded = Bytes(members, "value", store);
        if (decoded is null || IsReadable(decoded)) return decoded;
        var text = members["value"].GetString()!;
        if (text.EndsWith('=')) return decoded;
        var isWord = text.Count(char.IsAsciiLetterUpper) * 4 <= text.Length || text.Contains(' ')
            || text.SkipWhile(char.IsAsciiLetterUpper).All(char.IsAsciiDigit) || text.All(char.IsAsciiHexDigit);
        return isWord ? throw new FormatException(NotEncoded) : decoded;
    }

    private static bool IsOfEtcd(JsonElement entry) => EtcdMarks.Any(mark => entry.TryGetProperty(mark, out _));

    private static bool HasFlags(JsonElement entry) =>
        (entry.TryGetProperty("flags", out var flags) || entry.TryGetProperty("Flags", out flags))
        && flags.ValueKind == JsonValueKind.Number;

    private static bool MayBeOfConsul(JsonElement entry) =>
        entry.EnumerateObject().All(member => ConsulMembers.Contains(member.Name, StringComparer.OrdinalIgnoreCase))
        && (entry.TryGetProperty("value", out var value) || entry.TryGetProperty("Value", out value))
        && value.ValueKind == JsonValueKind.String && value.TryGetBytesFromBase64(out _);

    private static BulkEntry OfEtcd(Dictionary<string, JsonElement> members, DumpOrigin origin)
    {
        var key = Bytes(members, "key", "etcd") ?? throw new FormatException("\"key\" is missing");
        if (!Utf8.IsValid(key)) throw new FormatException("the key, which is shown as base64, is not UTF-8");
        var value = ValueOf(members, "etcd");
        // etcd omits an empty value just as --keys-only omits every value.
        var isUnknown = value is null or [] && origin != DumpOrigin.EtcdWithValues;
        var entry = Entry(
            Encoding.UTF8.GetString(key), value,
            IsSet(members, "lease") ? "etcd leases are not imported, so the key does not expire" : null,
            isUnknown ? "The dump has no value, as after --keys-only: an absent key is created empty" : null);
        return isUnknown ? entry with { Condition = Condition.Absent } : entry;
    }

    private static BulkEntry OfConsul(Dictionary<string, JsonElement> members)
    {
        if (!members.ContainsKey("value")) throw new FormatException("\"value\" is missing");
        var key = BulkLine.Text(members, "key") ?? throw new FormatException("\"key\" is missing");
        var entry = Entry(
            key, ValueOf(members, "Consul"),
            IsSet(members, "flags") ? "Consul flags are not imported" : null,
            IsSet(members, "session") ? "Consul sessions are not imported, so the key is not locked" : null,
            IsSet(members, "namespace") || IsSet(members, "partition")
                ? "Consul namespaces and partitions are not imported, so equal keys replace each other"
                : null);
        return members.ContainsKey("flags")
            ? entry
            : entry with { Warnings = ["An entry without flags is read as base64, like the others of Consul"] };
    }

    private static BulkEntry Entry(string key, byte[]? value, params string?[] losses) =>
        new(KeyArgument.Parse(key).Text, Content.Guess(value ?? []).ToValue(), null)
        {
            Losses = [.. losses.OfType<string>()],
        };

    private static Dictionary<string, JsonElement> MembersOf(JsonElement entry, string[] known, string store)
    {
        var members = new Dictionary<string, JsonElement>(StringComparer.OrdinalIgnoreCase);
        foreach (var member in entry.EnumerateObject())
        {
            if (!known.Contains(member.Name, StringComparer.OrdinalIgnoreCase))
                throw new FormatException($"unknown member \"{member.Name}\" in what looks like an entry of {store}");
            if (!members.TryAdd(member.Name, member.Value))
                throw new FormatException($"\"{member.Name}\" appears twice");
        }
        return members;
    }

    /// <summary>
    /// Whether a property has a value other than its default. It is compared as text, because etcd's gateway writes
    /// numbers as strings.
    /// </summary>
    private static bool IsSet(Dictionary<string, JsonElement> members, string name) =>
        members.TryGetValue(name, out var member) && member.ToString() is not ("" or "0" or "default");

    private static byte[]? Bytes(Dictionary<string, JsonElement> members, string name, string store) =>
        !members.TryGetValue(name, out var member) || member.ValueKind == JsonValueKind.Null ? null
        : member.ValueKind == JsonValueKind.String && member.TryGetBytesFromBase64(out var bytes) ? bytes
        : throw new FormatException($"\"{name}\" is not base64, although the other members are those of {store}");
}
