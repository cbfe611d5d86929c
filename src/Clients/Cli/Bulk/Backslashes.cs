using System.Text.RegularExpressions;

namespace OrleansKv.Cli.Bulk;

internal static partial class Backslashes
{
    /// <summary>
    /// Whether the backslashes in a text were probably meant literally, as in a Windows path, and not as escapes.
    /// </summary>
    /// <param name="escapes">The characters that may follow a backslash in its format.</param>
    public static bool LookLiteral(string written, string escapes)
    {
        foreach (var pair in Pair().EnumerateMatches(written))
            if (!escapes.Contains(written[pair.Index + 1]))
                return true;
        return WindowsName().IsMatch(written);
    }

    /// <summary>
    /// Matches Windows paths and account names such as C:\new, .\tools, %HOME%\temp, \\host\new, bin\release or
    /// DOMAIN\tom.
    /// </summary>
    [GeneratedRegex(
        @"(\b[A-Za-z]:|^\.\.?|%\w+%|^\\\\[\w.-]+)\\[a-z]|\w\\r[a-z]|^[A-Z]+\\[a-z.]+$", RegexOptions.ExplicitCapture)]
    private static partial Regex WindowsName();

    [GeneratedRegex(@"\\.")]
    private static partial Regex Pair();
}
