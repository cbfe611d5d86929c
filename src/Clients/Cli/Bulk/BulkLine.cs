using System.Runtime.InteropServices;
using System.Text.Json;
using OrleansKv.Cli.Store;

namespace OrleansKv.Cli.Bulk;

internal sealed record BulkEntry(string Key, Value Value, DateTimeOffset? ExpiresAt)
{
    /// <summary>Warnings about ways in which the entry may be imported differently than the user expects.</summary>
    public IReadOnlyList<string> Warnings { get; init; } = [];

    /// <summary>The parts of the entry that an import loses. Unless the user accepts that, it is rejected.</summary>
    public IReadOnlyList<string> Losses { get; init; } = [];

    /// <summary>The condition for writing the entry. If it fails, the key is left unchanged.</summary>
    public Condition Condition { get; init; }

    /// <summary>For a lock's holder, the cluster that it was exported from; null if that is unknown.</summary>
    public string? Cluster { get; init; }

    public bool IsLockClaim => LockClaims.IsClaim(Key, Value, expires: ExpiresAt is not null);

    /// <summary>Returns the write that reserves this holder's lock until its expiry, if the lock is free.</summary>
    public BulkEntry AsReservation() =>
        this with { Value = LockRecord.Reservation.ToValue(), Condition = Condition.Absent };
}

/// <summary>
/// One line of a bulk file. {"key","value"}: any JSON. {"key","value","contentType"}: text of that type.
/// {"key","base64","contentType"}: bytes. "expiresAt" is the time of expiry. The objects of a listing with values
/// and of mget --json are valid lines too. A line with anything else in it is rejected.
/// </summary>
internal static class BulkLine
{
    private const string Allowed =
        "a line has \"key\", \"value\" or \"base64\", and may have \"contentType\" and \"expiresAt\"";

    private const string MayBeBase64 =
        "The value looks like base64, but is not decoded; if the file is from Consul, add \"flags\": 0 to its entries";

    /// <summary>
    /// The warning for a string that keeps its quotes. Exports of 1.0 have JSON strings this way, so it is shown once.
    /// </summary>
    public const string KeepsQuotes =
        "Strings without \"contentType\" are stored as JSON, so 'kv get' prints their quotes. To store text, add "
        + "\"contentType\": \"text/plain\" to each entry. The first such key";

    private const string TextOrJson =
        "the string may be text, JSON with its quotes, or base64: add \"contentType\": \"text/plain\" or "
        + "\"application/json\" to the entry, or \"flags\": 0 if it is from Consul";

    private const string EncodedTwice =
        "The value is a string that contains JSON, so it is stored encoded twice; write the JSON without quotes "
        + "around it, or set \"contentType\": \"text/plain\"";

    private const string NotUnicode = "a string is not Unicode (an unpaired surrogate)";

    private static readonly HashSet<string> Members =
        ["key", "value", "base64", "contentType", "expiresAt", "encoding", "revision", "status", "cluster"];

    /// <exception cref="FormatException">The entry cannot be imported; the message says why.</exception>
    public static BulkEntry Parse(RawEntry entry) =>
        entry.Problem is { } problem ? throw new FormatException(problem)
        : entry.Text is { } text ? Parse(entry.Key!, text)
        : Parse(entry.Json, entry.Origin, entry.IsInArray);

    /// <exception cref="FormatException">The line cannot be imported; the message says why.</exception>
    public static BulkEntry Parse(ReadOnlyMemory<byte> line, DumpOrigin origin = default, bool isInArray = false)
    {
        if (UnicodeText.ProblemOf(line.Span) is { } problem) throw new FormatException($"the line {problem}");
        try
        {
            using var document = JsonDocument.Parse(line, ValueJson.Deep);
            if (document.RootElement.ValueKind != JsonValueKind.Object)
                throw new FormatException("the line is not a JSON object");
            if (DumpEntry.Parse(document.RootElement, origin) is { } dumped) return dumped;
            var members = MembersOf(document.RootElement);
            if (Text(members, "key") is not { } key) throw new FormatException("\"key\" is missing");
            var value = ContentOf(members).ToValue();
            // No export is an array, and other stores, such as Cloudflare KV, write text this way.
            if (isInArray && value is { ContentType: Value.Json, Bytes.Span: [(byte)'"', ..] }
                && Text(members, "contentType") is null) throw new FormatException(TextOrJson);
            return new(KeyArgument.Parse(key).Text, value, ExpiryOf(Text(members, "expiresAt")))
            {
                Cluster = Text(members, "cluster"),
                Warnings = DumpEntry.IsAmbiguous(document.RootElement, origin) ? [MayBeBase64]
                    : WarningOfString(members, value) is { } warning ? [warning] : [],
            };
        }
        catch (CliException e)
        {
            throw new FormatException(e.Message);
        }
        catch (JsonException e)
        {
            throw new FormatException($"the line is not JSON: {JsonErrors.Reason(e)}");
        }
        catch (InvalidOperationException)
        {
            throw new FormatException(NotUnicode);
        }
    }

    /// <summary>
    /// Validates and converts an entry of a text format such as CSV or .env. Without a media type, its value is plain
    /// text.
    /// </summary>
    private static BulkEntry Parse(string key, TextEntry entry)
    {
        try
        {
            var content = Content.Text(entry.Value).Fitting();
            if (entry.ContentType is { } type) content = content.As(type);
            return new(KeyArgument.Parse(key).Text, content.ToValue(), ExpiryOf(entry.ExpiresAt))
            {
                Warnings = [.. entry.Warnings.Append(WarningOfKey(key)).OfType<string>()],
                Losses = [.. entry.Losses.OfType<string>()],
            };
        }
        catch (CliException e)
        {
            throw new FormatException(e.Message);
        }
    }

    /// <summary>Warns about a key that differs from how it looks, as text copied from a web page often does.</summary>
    private static string? WarningOfKey(string key)
    {
        if (key != key.Trim()) return "White space around a key is a part of it";
        return Print.Name(key) == key ? null : "The key contains an invisible character or an unusual space";
    }

    /// <summary>Warns about a JSON string that may be meant as text, or as the JSON that it contains.</summary>
    private static string? WarningOfString(Dictionary<string, JsonElement> members, Value value)
    {
        // A node's response describes exactly what was stored.
        if (!ValueJson.IsJson(value.ContentType) || members.ContainsKey("revision") || members.ContainsKey("encoding")
            || !members.TryGetValue("value", out var given) || given.ValueKind != JsonValueKind.String) return null;
        if (Decode(given, null) is { } text
            && text.AsSpan().TrimStart(" \t\r\n"u8) is [(byte)'{' or (byte)'[' or (byte)'"', ..]
            && ValueJson.IsWellFormed(text)) return EncodedTwice;
        return Text(members, "contentType") is null ? KeepsQuotes : null;
    }

    /// <summary>The key of a line that was rejected; null if it has none that can be read.</summary>
    public static string? KeyOf(ReadOnlyMemory<byte> line)
    {
        try
        {
            using var document = JsonDocument.Parse(line, ValueJson.Deep);
            return DumpEntry.KeyOf(document.RootElement);
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            return null;
        }
    }

    private static Dictionary<string, JsonElement> MembersOf(JsonElement line)
    {
        var members = new Dictionary<string, JsonElement>(StringComparer.Ordinal);
        foreach (var member in line.EnumerateObject())
        {
            if (!Members.Contains(member.Name)) throw Unknown(member.Name);
            if (!members.TryAdd(member.Name, member.Value))
                throw new FormatException($"\"{member.Name}\" appears twice");
        }
        CheckAnswer(members);
        return members;
    }

    private static FormatException Unknown(string name) => new($"unknown member \"{name}\": " + name switch
    {
        "ttl" => "give the time of expiry, such as \"expiresAt\": \"2030-01-31T12:00:00Z\"",
        "keys" => "a page of a listing is imported only as the node returns it, and not inside an array",
        "event" => "this is an event of a watch; 'kv export' writes lines",
        "error" or "detail" => "the line is the result of a failed read, not an entry",
        "flags" or "lease" or "version" =>
            "if this was made from a dump of etcd or Consul, import the dump itself, whose values are base64",
        "ifMatch" or "ifNoneMatch" => "import puts unconditionally; " + Allowed,
        _ => $"{Allowed}. For a JSON document such as a settings file, see docs/cli.md#other-files",
    });

    /// <summary>
    /// Checks that a line copied from a node's response, recognized by "revision" or "status", is a success and has a
    /// content type.
    /// </summary>
    private static void CheckAnswer(Dictionary<string, JsonElement> members)
    {
        if (members.TryGetValue("status", out var status) && status.GetRawText() != "200")
            throw new FormatException($"\"status\" is {status.GetRawText()}: the line is not an entry");
        var isAnswer = members.ContainsKey("status") || members.ContainsKey("revision");
        if (isAnswer && !members.ContainsKey("contentType"))
            throw new FormatException(
                "\"revision\" or \"status\" without \"contentType\": the line does not say whether its value is "
                + "text or JSON; 'kv export' writes lines that do, and so does a listing with values=true");
    }

    private static Content ContentOf(Dictionary<string, JsonElement> members)
    {
        var type = Text(members, "contentType");
        if (type is not null && !Content.IsMediaType(type))
            throw new FormatException($"\"contentType\": '{type}' is not a media type");
        if (BytesOf(members) is { } bytes) return new Content(bytes, Value.Binary).Fitting().As(type ?? Value.Binary);
        if (!members.TryGetValue("value", out var value))
            throw new FormatException("neither \"value\" nor \"base64\"");
        if (type is null || ValueJson.IsJson(type))
            return new(WithoutLayout(JsonMarshal.GetRawUtf8Value(value)), Value.Json);
        return value.ValueKind == JsonValueKind.String
            ? new(Decode(value, null) ?? throw new FormatException(NotUnicode), type)
            : throw new FormatException($"a value of type {type} must be a JSON string or \"base64\"");
    }

    /// <summary>
    /// Removes the white space between the tokens of multi-line JSON, since it is the file's layout and not part of the
    /// value. JSON on one line is kept byte for byte.
    /// </summary>
    private static byte[] WithoutLayout(ReadOnlySpan<byte> json)
    {
        if (!json.ContainsAny((byte)'\n', (byte)'\r')) return json.ToArray();
        var kept = new List<byte>(json.Length);
        var isInString = false;
        for (var i = 0; i < json.Length; i++)
        {
            if (json[i] == '"') isInString = !isInString;
            else if (json[i] == '\\') kept.Add(json[i++]);
            else if (!isInString && json[i] <= ' ') continue;
            kept.Add(json[i]);
        }
        return [.. kept];
    }

    /// <returns>Null if the value is not base64.</returns>
    private static byte[]? BytesOf(Dictionary<string, JsonElement> members)
    {
        var name = Text(members, "base64") is null ? "value" : "base64";
        if (name == "base64" && (members.ContainsKey("value") || members.ContainsKey("encoding")))
            throw new FormatException("\"base64\" cannot be combined with \"value\" or \"encoding\"");
        var encoding = name == "base64" ? name : Text(members, "encoding");
        if (encoding is null) return null;
        if (encoding != "base64") throw new FormatException("\"encoding\" can only be \"base64\"");
        if (Text(members, name) is null) throw new FormatException("\"value\" is missing");
        return Decode(members[name], encoding) ?? throw new FormatException($"\"{name}\" is not base64");
    }

    private static byte[]? Decode(JsonElement text, string? encoding) =>
        ValueJson.Decode(JsonMarshal.GetRawUtf8Value(text), encoding, out var bytes) is null ? bytes : null;

    private static DateTimeOffset? ExpiryOf(string? text)
    {
        if (text is null) return null;
        return Timestamp.Parse(text)
            ?? throw new FormatException(
                "\"expiresAt\" is not a time with a zone, such as \"2030-01-31T12:00:00Z\"");
    }

    /// <returns>Null if there is no such member, or it is null, as databases write an empty column.</returns>
    public static string? Text(Dictionary<string, JsonElement> members, string name) =>
        !members.TryGetValue(name, out var value) || value.ValueKind == JsonValueKind.Null ? null
        : value.ValueKind == JsonValueKind.String ? value.GetString()
        : throw new FormatException($"\"{name}\" is not a string");
}
