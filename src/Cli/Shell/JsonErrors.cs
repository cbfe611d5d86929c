using System.Text.Json;

namespace OrleansKv.Cli.Shell;

/// <summary>
/// Rewrites JSON parser errors for users. The original messages count lines from 0, and contain advice for programmers.
/// </summary>
internal static class JsonErrors
{
    private static readonly string[] ForProgrammers =
        [" which is not supported in this mode", ", when isFinalBlock", " Path: ", " LineNumber: "];

    public static string Reason(Exception error) =>
        error.Message.Split(ForProgrammers, 2, StringSplitOptions.None)[0].TrimEnd('.');

    public static string ReasonAndPlace(Exception error) => error is JsonException { LineNumber: { } line } json
        ? $"{Reason(error)} (line {line + 1}, byte {json.BytePositionInLine + 1})."
        : $"{Reason(error)}.";
}
