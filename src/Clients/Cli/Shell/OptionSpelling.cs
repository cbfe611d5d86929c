using System.Text.RegularExpressions;

namespace OrleansKv.Cli.Shell;

/// <summary>Tells words such as --ttl, --ttl=60 and -l from keys such as -5 and -Nx3f.</summary>
internal static partial class OptionSpelling
{
    /// <returns>The option without its value; null if the word is not spelled like one.</returns>
    public static string? NameIn(string word) =>
        Pattern().Match(word) is { Success: true } match ? match.Groups["name"].Value : null;

    [GeneratedRegex(
        @"^((?<name>--[A-Za-z][A-Za-z0-9_-]*)(=|\z)|(?<name>-[A-Za-z])\z)",
        RegexOptions.ExplicitCapture | RegexOptions.CultureInvariant)]
    private static partial Regex Pattern();
}
