using System.Buffers;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Unicode;

namespace OrleansKv.Engine;

/// <summary>
/// How hashes, lists, sets and sorted sets are stored: a JSON object or array of strings, under a media type of its
/// own. Text is stored as it is, and anything else as "base64:" followed by the encoded bytes. The format is public and
/// must stay stable: see docs/redis.md.
/// </summary>
internal static class CollectionJson
{
    public const string HashType = "application/vnd.orleanskv.hash+json";
    public const string ListType = "application/vnd.orleanskv.list+json";
    public const string SetType = "application/vnd.orleanskv.set+json";
    public const string SortedSetType = "application/vnd.orleanskv.zset+json";

    private const string Base64 = "base64:";

    /// <summary>The control characters for which JSON needs six bytes each.</summary>
    private static readonly SearchValues<byte> Controls = SearchValues.Create(
        [.. Enumerable.Range(0, 32).Select(i => (byte)i).Except("\t\n\r"u8.ToArray())]);

    private static readonly JsonWriterOptions Readable =
        new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    public static ValueKind KindOf(Value? value) => value?.ContentType switch
    {
        null => ValueKind.None,
        HashType => ValueKind.Hash,
        ListType => ValueKind.List,
        SetType => ValueKind.Set,
        SortedSetType => ValueKind.SortedSet,
        _ => ValueKind.String,
    };

    /// <summary>
    /// Encodes bytes as a string for a stored collection: as text if possible, and otherwise as base64. The encoding is
    /// one-to-one, so the strings can be compared for equality instead of the bytes.
    /// </summary>
    public static string Spell(byte[] bytes) =>
        Utf8.IsValid(bytes) && !bytes.AsSpan().ContainsAny(Controls) && !bytes.AsSpan().StartsWith("base64:"u8)
            ? Encoding.UTF8.GetString(bytes)
            : Base64 + Convert.ToBase64String(bytes);

    public static byte[] BytesOf(string spelled) => spelled.StartsWith(Base64, StringComparison.Ordinal)
        ? Convert.FromBase64String(spelled[Base64.Length..])
        : Encoding.UTF8.GetBytes(spelled);

    public static OrderedDictionary<string, string> ReadHash(Value value)
    {
        var strings = Read(value, JsonTokenType.StartObject);
        var hash = new OrderedDictionary<string, string>(strings.Count / 2);
        for (var i = 0; i < strings.Count; i += 2) hash[strings[i]] = strings[i + 1];
        return hash;
    }

    public static List<string> ReadList(Value value) => Read(value, JsonTokenType.StartArray);

    public static ScoredMembers ReadSortedSet(Value value)
    {
        var members = new ScoredMembers();
        foreach (var (member, text) in ReadHash(value))
            members.Set(member, Scores.TryParse(text, out var score)
                ? score
                : throw new DraftException(new Refusal.Invalid(
                    $"the value has the type {value.ContentType} but a score is not a number: delete it")));
        return members;
    }

    /// <summary>Serializes a collection, and returns its JSON and media type.</summary>
    /// <param name="collection">A hash, list, set or sorted set, as <see cref="KeyDraft"/> exposes it.</param>
    public static (ReadOnlyMemory<byte> Bytes, string Type) Write(object collection) => collection switch
    {
        OrderedDictionary<string, string> hash => (WriteObject(hash.Select(one => (one.Key, one.Value))), HashType),
        ScoredMembers members =>
            (WriteObject(members.InOrder.Select(one => (one.Name, Scores.Format(one.Score)))), SortedSetType),
        HashSet<string> set => (WriteArray(set), SetType),
        _ => (WriteArray((List<string>)collection), ListType),
    };

    private static byte[] WriteObject(IEnumerable<(string, string)> fields) => Write(json =>
    {
        json.WriteStartObject();
        foreach (var (field, value) in fields) json.WriteString(field, value);
        json.WriteEndObject();
    });

    private static byte[] WriteArray(IEnumerable<string> elements) => Write(json =>
    {
        json.WriteStartArray();
        foreach (var element in elements) json.WriteStringValue(element);
        json.WriteEndArray();
    });

    private static byte[] Write(Action<Utf8JsonWriter> write)
    {
        var bytes = new ArrayBufferWriter<byte>();
        using (var json = new Utf8JsonWriter(bytes, Readable)) write(json);
        return bytes.WrittenSpan.ToArray();
    }

    /// <summary>
    /// Parses and validates the strings of a collection. Clients can store arbitrary bytes under these media types, so
    /// the JSON may be malformed.
    /// </summary>
    private static List<string> Read(Value value, JsonTokenType start)
    {
        try
        {
            var json = new Utf8JsonReader(value.Bytes.Span);
            if (!json.Read() || json.TokenType != start) throw new JsonException();
            var strings = new List<string>();
            while (json.Read() && json.CurrentDepth > 0)
                strings.Add(Respell(json.GetString() ?? throw new JsonException()));
            return json.Read() ? throw new JsonException() : strings;
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException or FormatException)
        {
            var expected = start == JsonTokenType.StartObject ? "object" : "array";
            throw new DraftException(new Refusal.Invalid(
                $"the value has the type {value.ContentType} but is not a JSON {expected} of strings: delete it"));
        }
    }

    private static string Respell(string text) =>
        text.StartsWith(Base64, StringComparison.Ordinal) || text.AsSpan().ContainsAnyInRange('\0', '\x1f')
            ? Spell(BytesOf(text))
            : text;
}
