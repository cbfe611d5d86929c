using System.Text.Json;

namespace OrleansKv.Api.Batches;

/// <summary>The JSON members of one batch operation, each kept as unparsed text.</summary>
internal sealed class Members
{
    /// <summary>
    /// The maximum number of members in an operation: as many as a put can have. It bounds memory, since each costs
    /// about 100 bytes beyond its text.
    /// </summary>
    private const int MaxMembers = 9;

    private static readonly JsonReaderOptions Options = new() { MaxDepth = ValueJson.Depth + 1 };

    private readonly Dictionary<string, byte[]> _texts = [];

    /// <param name="json">One operation, already known to be valid JSON.</param>
    public static Parsed<Members> Parse(ReadOnlySpan<byte> json)
    {
        var reader = new Utf8JsonReader(json, Options);
        reader.Read();
        if (reader.TokenType != JsonTokenType.StartObject)
            return Problems.BadRequest("An operation must be a JSON object.");
        var members = new Members();
        while (reader.Read() && reader.TokenType == JsonTokenType.PropertyName)
        {
            if (members._texts.Count == MaxMembers)
                return Problems.BadRequest($"An operation has at most {MaxMembers} members.");
            if (TextOf(ref reader) is not { } name)
                return Problems.BadRequest("The operation has a member whose name is not Unicode.");
            reader.Read();
            var start = (int)reader.TokenStartIndex;
            reader.Skip();
            if (!members._texts.TryAdd(name, json[start..(int)reader.BytesConsumed].ToArray()))
                return Problems.BadRequest($"The operation has \"{Quoted.Short(name)}\" twice.");
        }
        return members;
    }

    /// <summary>Returns the first member name that is not in the given list; null if there is none.</summary>
    public string? Unknown(ReadOnlySpan<string> known)
    {
        foreach (var name in _texts.Keys)
            if (!known.Contains(name))
                return name;
        return null;
    }

    public byte[]? Raw(string name) => _texts.GetValueOrDefault(name);

    /// <returns>The member's string value; null if the member is absent.</returns>
    public Parsed<string?> Text(string name)
    {
        if (Raw(name) is not { } json) return (string?)null;
        var reader = new Utf8JsonReader(json);
        reader.Read();
        if (reader.TokenType != JsonTokenType.String)
            return Problems.BadRequest($"The member \"{name}\" must be a string.");
        return TextOf(ref reader) is { } text
            ? text
            : Problems.BadRequest($"The member \"{name}\" has an unpaired surrogate, which is not valid Unicode.");
    }

    public Parsed<long?> Integer(string name)
    {
        if (Raw(name) is not { } json) return (long?)null;
        var reader = new Utf8JsonReader(json);
        reader.Read();
        return reader.TokenType == JsonTokenType.Number && reader.TryGetInt64(out var number)
            ? number
            : Problems.BadRequest($"The member \"{name}\" must be a 64-bit integer.");
    }

    public Parsed<double?> Number(string name)
    {
        if (Raw(name) is not { } json) return (double?)null;
        var reader = new Utf8JsonReader(json);
        reader.Read();
        return reader.TokenType == JsonTokenType.Number && reader.TryGetDouble(out var number)
            ? number
            : Problems.BadRequest($"The member \"{name}\" must be a number.");
    }

    /// <returns>
    /// The current string token; null if it has an unpaired surrogate, which JSON allows but which is not valid
    /// Unicode.
    /// </returns>
    private static string? TextOf(ref Utf8JsonReader reader)
    {
        try
        {
            return reader.GetString();
        }
        catch (InvalidOperationException)
        {
            return null;
        }
    }
}
