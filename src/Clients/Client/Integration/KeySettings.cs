using System.Text.Json;

namespace OrleansKv.Client;

/// <summary>The settings that one key of the store contributes (docs/integrations.md).</summary>
/// <remarks>
/// Doubtful settings are used with a warning, so that programs keep starting. The parser of AddJsonFile would throw for
/// a repeated name.
/// </remarks>
internal sealed class KeySettings
{
    private readonly Dictionary<string, string?> _settings = new(StringComparer.OrdinalIgnoreCase);

    /// <param name="section">The configuration path of the key, from <see cref="SectionOf"/>.</param>
    public KeySettings(string section, Value value)
    {
        (Value, Depth) = (value, section.Length == 0 ? 0 : section.Count(':') + 1);
        string text;
        try
        {
            text = SavedText.Decode(value.Bytes.Span, value.ContentType);
        }
        catch (FormatException e)
        {
            Error = e.Message;
            IsBrokenFile = section.Length == 0;
            return;
        }
        if (section.Length == 0) ReadRoot(text);
        else Read(section, text);
    }

    public Value Value { get; }

    /// <summary>
    /// The number of segments in the key's configuration path. If two keys set a setting, the deeper wins.
    /// </summary>
    public int Depth { get; }

    public IReadOnlyDictionary<string, string?> Settings => _settings;

    /// <summary>Why the value cannot be used. Like the warnings, it never quotes a value: that may be secret.</summary>
    public string? Error { get; private set; }

    /// <summary>
    /// Whether the value is the root settings document, and is malformed JSON or not text. That fails the start.
    /// </summary>
    public bool IsBrokenFile { get; private set; }

    public List<string> Warnings { get; } = [];

    /// <summary>Converts a key to its configuration path.</summary>
    /// <returns>
    /// "Shop:Currency" for "config/Shop/Currency"; empty for the prefix itself; null for a key that only begins like
    /// the prefix, as "config/shopAdmin" does for "config/shop".
    /// </returns>
    public static string? SectionOf(string key, string prefix)
    {
        var rest = key[prefix.Length..];
        var endsInName = prefix is [.., var last] && (char.IsAsciiLetterOrDigit(last) || !char.IsAscii(last));
        if (endsInName && rest is [not ('/' or ':'), ..]) return null;
        return (endsInName && rest is [':', ..] ? rest[1..] : rest).Trim('/').Replace('/', ':');
    }

    private static bool BeginsLikeDocument(string text) =>
        text.AsSpan().TrimStart() is ['{' or '[', ..] or ['/', '/' or '*', ..];

    /// <summary>
    /// Reads the value stored at the prefix itself. A setting cannot have an empty name, so this value must be a JSON
    /// document, whatever its media type.
    /// </summary>
    private void ReadRoot(string text)
    {
        if (string.IsNullOrWhiteSpace(text)) return; // other stores mark a folder in this way
        Error = BeginsLikeDocument(text) ? AddJson(null, text) : "the value at the prefix must be a JSON object";
        IsBrokenFile = Error is not null && BeginsLikeDocument(text);
    }

    private void Read(string section, string text)
    {
        var isJson = ValueJson.IsJson(Value.ContentType);
        if (!isJson && !BeginsLikeDocument(text))
        {
            _settings[section] = text;
            return;
        }
        var error = AddJson(section, text);
        if (isJson && error is not null) Warnings.Add(error);
        // 'kv set KEY @file' stores a document as text, but a program may also want that text as it is.
        if (!isJson || error is not null) _settings[section] = text;
    }

    /// <summary>Parses JSON text, and adds its settings under the section.</summary>
    /// <returns>The parse error, or null on success.</returns>
    private string? AddJson(string? section, string text)
    {
        try
        {
            using var json = JsonDocument.Parse(text, SavedText.Json);
            var root = json.RootElement;
            if (root.ValueKind is not (JsonValueKind.True or JsonValueKind.False)) Add(section, root);
            else if (section is not null) _settings[section] = root.GetRawText(); // the same as if it were text
            return null;
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            _settings.Clear();
            return e is JsonException at
                ? $"it is not valid JSON, at line {at.LineNumber + 1}, byte {at.BytePositionInLine + 1}"
                : "its JSON has an unpaired surrogate";
        }
    }

    /// <summary>
    /// Flattens JSON into settings as AddJsonFile does, except that a duplicate name is only a warning.
    /// </summary>
    private void Add(string? path, JsonElement json)
    {
        string Below(string name) => path is null ? name : $"{path}:{name}";
        if (json.ValueKind == JsonValueKind.Object && json.GetPropertyCount() > 0)
        {
            foreach (var member in json.EnumerateObject()) Add(Below(member.Name), member.Value);
        }
        else if (json.ValueKind == JsonValueKind.Array && json.GetArrayLength() > 0)
        {
            foreach (var (i, item) in json.EnumerateArray().Index()) Add(Below($"{i}"), item);
        }
        else if (path is not null)
        {
            if (_settings.ContainsKey(path)) Warnings.Add($"it sets '{path}' more than once; the last value is used");
            _settings[path] = json.ValueKind switch
            {
                JsonValueKind.Object or JsonValueKind.Null => null,
                JsonValueKind.Array => "",
                _ => json.ToString(),
            };
        }
    }
}
