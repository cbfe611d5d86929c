using System.Text.Json;

namespace OrleansKv;

/// <summary>
/// Rewrites JSON parser errors for users. The original messages count lines from 0, and contain advice for programmers.
/// </summary>
internal static class JsonErrors
{
    private static readonly string[] ForProgrammers =
        [" which is not supported in this mode", ", when isFinalBlock", " Path: ", " LineNumber: "];

    public static string Reason(Exception error) =>
        error.Message.Split(ForProgrammers, 2, StringSplitOptions.None)[0].TrimEnd('.');

    /// <summary>Describes a syntax error with its position, counted from 1. The phrase has no final period.</summary>
    /// <param name="text">The text that was parsed.</param>
    public static string ReasonAndPlace(Exception error, string text)
    {
        if (YamlText.IsYaml(text)) return "it looks like YAML; convert it to JSON";
        return error is JsonException { LineNumber: { } line } json
            ? $"{Reason(error)} (line {line + 1}, byte {json.BytePositionInLine + 1})"
            : Reason(error);
    }

    /// <summary>
    /// Describes an error in converting parsed JSON to a type. It names the member, because the position in the
    /// exception refers to a copy of the JSON and not to the user's file.
    /// </summary>
    public static string ReasonAndMember(JsonException error)
    {
        if (!error.Message.StartsWith("The JSON value could not be converted", StringComparison.Ordinal))
            return Reason(error);
        return error.Path is ['$', '.', .. var member] ? $"\"{member}\" has the wrong type" : "it has the wrong type";
    }
}
