using System.Globalization;
using System.Text;
using System.Text.Json;

namespace OrleansKv.Cli.Bulk;

/// <summary>
/// Advice for JSON documents that jq can turn into entries. Each text completes the sentence "The file is", and ends
/// with a command that has no quotes or period around it, so that it can be copied.
/// </summary>
internal static class DocumentAdvice
{
    private const string Text = $"\"{Value.PlainText}\"";

    /// <param name="decoders">The commands that turn the file into UTF-8 text, in order; empty if it is text.</param>
    public static string OfEtcdV2(string[] decoders) =>
        "an answer of the v2 API of etcd. To import its keys, run: " + Pipeline(
            decoders, $".. | objects | select(.value) | {{key, value, contentType: {Text}, expiresAt: .expiration}}");

    /// <param name="head">The beginning of the document.</param>
    /// <param name="isWhole">Whether these bytes are the entire document.</param>
    /// <param name="decoders">The commands that turn the file into UTF-8 text, in order; empty if it is text.</param>
    public static string OfSettings(ReadOnlySpan<byte> head, bool isWhole, string[] decoders)
    {
        var store = decoders.Length == 0 ? "kv set config/ @FILE" : $"{Decoding(decoders)} | kv set config/ @-";
        // Without a content type, a string would be stored with its quotes.
        const string Filter = $"to_entries[] | if (.value | type) == \"string\" then .contentType = {Text} else . end";
        return "one JSON document, such as a settings file, and has no entries with \"key\" and \"value\". "
            + $"'{store}' stores it for the configuration provider. To store each member as a key, "
            + $"{Preparation(head, isWhole)}run: {Pipeline(decoders, Filter)}";
    }

    private static string Pipeline(string[] decoders, string filter) => decoders.Length == 0
        ? $"jq -c '{filter}' FILE | kv import -"
        : $"{Decoding(decoders)} | jq -c '{filter}' | kv import -";

    private static string Decoding(string[] decoders) =>
        string.Join(" | ", decoders.Skip(1).Prepend($"{decoders[0]} < FILE"));

    /// <summary>Says what must be changed first, because jq would reject or alter it; empty if nothing.</summary>
    private static string Preparation(ReadOnlySpan<byte> head, bool isWhole)
    {
        var reader = new Utf8JsonReader(head, isWhole, default);
        try
        {
            while (reader.Read())
                if (reader.TokenType == JsonTokenType.Number && Encoding.ASCII.GetString(reader.ValueSpan) is var number
                    && !SurvivesAsDouble(number))
                    return $"put quotes around numbers such as {number}, which jq may round or reformat, and ";
            return "";
        }
        catch (JsonException)
        {
            return "remove its comments and trailing commas, which jq does not read, and ";
        }
    }

    private static bool SurvivesAsDouble(string number) =>
        double.Parse(number, CultureInfo.InvariantCulture).ToString(CultureInfo.InvariantCulture) == number;
}
