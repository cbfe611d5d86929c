using System.Buffers;
using System.Runtime.InteropServices;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace OrleansKv;

/// <summary>
/// Applies an update of a .NET object to the stored JSON from which it was read, so that members which its type does
/// not know survive. This is a three-way merge of the <i>stored</i> JSON, the <i>seen</i> JSON (what the type writes
/// for the unchanged object) and the <i>updated</i> JSON. A member that is stored but not seen is unknown, and is kept.
/// A member that is seen but not updated was removed on purpose.
/// </summary>
internal static class StoredMembers
{
    /// <returns>The JSON to store.</returns>
    /// <exception cref="JsonException">An unknown member cannot be kept; the message says what to do.</exception>
    public static ReadOnlyMemory<byte> Merge<T>(Value stored, Value updated, JsonTypeInfo<T> type)
    {
        if (!stored.Bytes.Span.Contains((byte)'{')) return updated.Bytes;
        var seen = RoundTrip(stored);
        if (seen.Bytes.Span.SequenceEqual(stored.Bytes.Span)) return updated.Bytes;

        var buffer = new ArrayBufferWriter<byte>();
        using (JsonDocument before = Parse(stored), read = Parse(seen), after = Parse(updated))
        using (var json = new Utf8JsonWriter(buffer, new() { Encoder = type.Options.Encoder }))
            Write(json, before.RootElement, read.RootElement, after.RootElement);
        var merged = new Value(buffer.WrittenMemory, Value.Json);

        // A converter or a setter may read a member that it never writes, which would then undo the update. The second
        // comparison exempts types whose JSON changes by itself, for example with the time.
        var wanted = RoundTrip(updated);
        return RoundTrip(merged) == wanted || RoundTrip(updated) != wanted
            ? merged.Bytes
            : throw Refusal($"{typeof(T).Name} reads stored members that it does not write back in the same form.");

        Value RoundTrip(Value value) => Value.FromJson(value.ToObject(type)!, type);

        JsonDocument Parse(Value value) => JsonDocument.Parse(value.Bytes, MemberNames.DocumentOptions(type.Options));
    }

    private static void Write(Utf8JsonWriter json, JsonElement stored, JsonElement seen, JsonElement updated)
    {
        var kind = stored.ValueKind == seen.ValueKind && seen.ValueKind == updated.ValueKind ? seen.ValueKind : default;
        if (kind == JsonValueKind.Object) WriteObject(json, stored, seen, updated);
        else if (AreSame(seen, updated) && (kind == JsonValueKind.Array || IsRounded(stored, seen))) Copy(json, stored);
        else if (kind == JsonValueKind.Array && HasUnknown(stored, seen)) WriteArray(json, stored, seen, updated);
        else Copy(json, updated);
    }

    private static void WriteObject(Utf8JsonWriter json, JsonElement stored, JsonElement seen, JsonElement updated)
    {
        var (seenMembers, updatedMembers) = (MembersOf(seen), MembersOf(updated));
        // The updated object may have members that the seen one omits, such as those that were null.
        var (sources, unknown) = Match(stored, seenMembers.Keys.Union(updatedMembers.Keys), MemberNames.Joined);
        json.WriteStartObject();
        foreach (var member in updated.EnumerateObject())
        {
            var isStored = sources.TryGetValue(member.Name, out var source);
            json.WritePropertyName(isStored ? source.Name : member.Name);
            if (!isStored || !seenMembers.TryGetValue(member.Name, out var old))
                Copy(json, member.Value);
            else if (source.Name != member.Name && AreSame(old, member.Value))
                Copy(json, source.Value); // a converter may not have recognized that spelling
            else
                Write(json, source.Value, old, member.Value);
        }
        foreach (var member in unknown)
        {
            json.WritePropertyName(member.Name);
            Copy(json, member.Value);
        }
        json.WriteEndObject();
    }

    /// <summary>
    /// Writes an array whose items have unknown members. An item is recognized only by its content, because a changed
    /// item cannot be told from a new one that has replaced it.
    /// </summary>
    private static void WriteArray(Utf8JsonWriter json, JsonElement stored, JsonElement seen, JsonElement updated)
    {
        const string Ambiguous = "A changed item of a stored array has members that its type does not know.";
        if (stored.GetArrayLength() != seen.GetArrayLength()) throw Refusal(Ambiguous);
        var unused = stored.EnumerateArray().Zip(seen.EnumerateArray(), (Stored, Seen) => (Stored, Seen))
            .GroupBy(item => item.Seen.GetRawText())
            .ToDictionary(same => same.Key, same => new Queue<(JsonElement Stored, JsonElement Seen)>(same));
        var (kept, hasNewItem) = (new HashSet<string>(), false);
        json.WriteStartArray();
        foreach (var item in updated.EnumerateArray())
        {
            var text = item.GetRawText();
            var isOld = unused.TryGetValue(text, out var same) && same.Count > 0;
            Copy(json, isOld ? same!.Dequeue().Stored : item);
            if (isOld) kept.Add(text);
            else hasNewItem = true;
        }
        json.WriteEndArray();

        // A leftover item counts as removed only if no new item, and no item like it, can stand for it.
        foreach (var (text, left) in unused)
            if ((hasNewItem || kept.Contains(text)) && left.Any(item => HasUnknown(item.Stored, item.Seen)))
                throw Refusal(Ambiguous);
    }

    /// <summary>Whether writing the seen JSON would drop or rename a stored member, other than a null.</summary>
    private static bool HasUnknown(JsonElement stored, JsonElement seen)
    {
        if (stored.ValueKind != seen.ValueKind) return false;
        if (stored.ValueKind == JsonValueKind.Array)
            return stored.EnumerateArray().Zip(seen.EnumerateArray(), HasUnknown).Contains(true);
        if (stored.ValueKind != JsonValueKind.Object) return false;
        var members = MembersOf(seen);
        var (sources, unknown) = Match(stored, members.Keys, name => name);
        return unknown.Any(member => member.Value.ValueKind != JsonValueKind.Null)
            || sources.Any(source => HasUnknown(source.Value.Value, members[source.Key]));
    }

    /// <summary>Finds the stored member for each name: an exact match, or else one that is spelled alike.</summary>
    /// <param name="normalize">Maps names that are spelled alike to the same text, apart from case.</param>
    /// <returns>The stored members by those names, and the stored members that match none.</returns>
    private static (Dictionary<string, JsonProperty> Sources, List<JsonProperty> Unknown) Match(
        JsonElement stored, IEnumerable<string> names, Func<string, string> normalize)
    {
        var (sources, unknown) = (new Dictionary<string, JsonProperty>(), new List<JsonProperty>());
        var known = names.ToHashSet();
        foreach (var member in stored.EnumerateObject().Where(member => known.Contains(member.Name)))
            sources[member.Name] = member;
        var alike = known.ToLookup(normalize, StringComparer.OrdinalIgnoreCase);
        foreach (var member in stored.EnumerateObject().Where(member => !known.Contains(member.Name)))
        {
            var name = alike[normalize(member.Name)].FirstOrDefault(each => !sources.ContainsKey(each));
            if (name is null) unknown.Add(member);
            else sources[name] = member;
        }
        return (sources, unknown);
    }

    private static Dictionary<string, JsonElement> MembersOf(JsonElement json)
    {
        var members = new Dictionary<string, JsonElement>();
        foreach (var member in json.EnumerateObject()) members[member.Name] = member.Value;
        return members;
    }

    /// <summary>Whether a stored number was read as a floating-point number, which may have fewer digits.</summary>
    private static bool IsRounded(JsonElement stored, JsonElement seen) =>
        stored.ValueKind == JsonValueKind.Number && seen.ValueKind == JsonValueKind.Number
        && stored.TryGetSingle(out var one) && seen.TryGetSingle(out var other) && one == other;

    private static bool AreSame(JsonElement one, JsonElement other) => RawOf(one).SequenceEqual(RawOf(other));

    private static ReadOnlySpan<byte> RawOf(JsonElement json) => JsonMarshal.GetRawUtf8Value(json);

    private static void Copy(Utf8JsonWriter json, JsonElement value) =>
        json.WriteRawValue(RawOf(value), skipInputValidation: true);

    private static JsonException Refusal(string why) => new(
        $"{why} Give the type those members or a [JsonExtensionData] property, or update the key as a JsonNode. To "
        + "drop them, replace the value with SetAsync.");
}
