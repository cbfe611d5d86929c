using System.Text.Json;

namespace OrleansKv;

/// <summary>Writes and reads key histories and history policies as JSON, for the nodes and their clients.</summary>
internal static class HistoryJson
{
    /// <summary>A client's error message for a history watch that the node has not confirmed.</summary>
    public const string Unsupported = "The node has ignored the request to watch histories: upgrade it to 2.0.";

    /// <summary>
    /// The JSON names of revision kinds and history cuts, in the order of their numbers. They are part of the API.
    /// </summary>
    private static readonly string[]
        Kinds = ["put", "delete", "expire"],
        Cuts = ["none", "no-policy", "count", "age", "size", "purge", "taken", "full-disk"];

    public static string Name(this RevisionKind kind) => Kinds[(int)kind];

    public static string Name(this HistoryCut cut) => Cuts[(int)cut];

    /// <summary>Tells people why a history reaches no further back.</summary>
    public static string Detail(this HistoryCut cut) => cut switch
    {
        HistoryCut.None => "The oldest revision created the key.",
        HistoryCut.NoPolicy => "Earlier revisions are not kept: no history policy covered them.",
        HistoryCut.Count => "Earlier revisions are not kept: the policy's count was reached.",
        HistoryCut.Age => "Earlier revisions are not kept: they are older than the policy allows.",
        HistoryCut.Size =>
            "Earlier revisions are not kept, although the policy allows more: a key holds at most 1 MiB in all.",
        HistoryCut.Purge => "Earlier revisions were purged.",
        HistoryCut.Taken => "Earlier revisions are not kept: a getdel or a take removed the key.",
        _ => "Earlier revisions are not kept: the key was deleted while the disks were full.",
    };

    public static void Write(Utf8JsonWriter json, string key, KeyHistory history, bool withValues)
    {
        json.WriteString("key"u8, key);
        json.WriteStartArray("revisions"u8);
        foreach (var revision in history.Revisions)
        {
            json.WriteStartObject();
            Write(json, revision, withValues);
            json.WriteEndObject();
        }
        json.WriteEndArray();
        json.WriteString("cut"u8, history.Cut.Name());
        json.WriteString("detail"u8, history.Revisions.Count == 0 ? "The key has no history." : history.Cut.Detail());
        json.WriteNumber("bytes"u8, history.Bytes);
    }

    public static void Write(Utf8JsonWriter json, KeyRevision revision, bool withValue)
    {
        json.WriteNumber("revision"u8, revision.Revision);
        if (revision.Time is { } time) json.WriteString("time"u8, time.UtcDateTime);
        json.WriteString("kind"u8, revision.Kind.Name());
        if (withValue && revision.Value is { } value) ValueJson.Write(json, value);
        ValueJson.WriteExpiry(json, revision.ExpiresAt);
    }

    public static void Write(Utf8JsonWriter json, HistoryPolicy policy)
    {
        json.WriteString("prefix"u8, policy.Prefix);
        json.WriteNumber("count"u8, policy.Count);
        if (policy.Age is { } age) json.WriteNumber("age"u8, age.TotalSeconds);
        if (policy.Application is { } application) json.WriteString("application"u8, application);
        if (policy.Since is { } since) json.WriteString("since"u8, since.UtcDateTime);
    }

    /// <summary>Writes the names of nodes or applications, unless there are none.</summary>
    public static void WriteNames(Utf8JsonWriter json, string member, IReadOnlyCollection<string> names)
    {
        if (names.Count == 0) return;
        json.WriteStartArray(member);
        foreach (var name in names) json.WriteStringValue(name);
        json.WriteEndArray();
    }

    public static string[] ReadNames(JsonElement json, string member) =>
        json.TryGetProperty(member, out var names) ? [.. names.EnumerateArray().Select(name => name.GetString()!)] : [];

    /// <summary>
    /// Parses a history. A "cut" that only a newer node knows is read as the most general one, NoPolicy.
    /// </summary>
    public static KeyHistory ReadHistory(JsonElement json)
    {
        var cut = Array.IndexOf(Cuts, ValueJson.Text(json, "cut"));
        var revisions = json.GetProperty("revisions"u8).EnumerateArray().Select(ReadRevision);
        return new([.. revisions], cut < 0 ? HistoryCut.NoPolicy : (HistoryCut)cut)
        {
            Bytes = json.GetProperty("bytes"u8).GetInt64(),
        };
    }

    public static HistoryPolicy ReadPolicy(JsonElement json) => new(
        ValueJson.Text(json, "prefix")!, json.GetProperty("count"u8).GetInt32(),
        json.TryGetProperty("age"u8, out var age) ? Durations.FromSeconds(age.GetDouble()) : null)
    {
        Application = ValueJson.Text(json, "application"),
        Since = TimeOf(json, "since"),
    };

    public static DateTimeOffset? TimeOf(JsonElement json, string name) =>
        json.TryGetProperty(name, out var time) ? time.GetDateTimeOffset() : null;

    private static KeyRevision ReadRevision(JsonElement json) => new(
        json.GetProperty("revision"u8).GetInt64(), (RevisionKind)Array.IndexOf(Kinds, ValueJson.Text(json, "kind")),
        TimeOf(json, "time"), ValueJson.Read(json), ValueJson.ExpiryOf(json));
}
