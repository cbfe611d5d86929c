using System.Text.RegularExpressions;

namespace OrleansKv.Cli.Bulk;

/// <summary>Recognizes the lines that Markdown and SQL clients put around the rows of a table.</summary>
internal static partial class TableDecoration
{
    /// <summary>
    /// Whether a row is a horizontal rule, or a footer such as "(2 rows)". In ordinary CSV, a rule must follow the
    /// header directly; later, dashes may be data.
    /// </summary>
    public static bool Is(string[] row, char separator, bool followsHeader)
    {
        if (row is [var only]) return IsRule(row) || Footer().IsMatch(only);
        if (separator != '|') return followsHeader && IsRule(row);
        return IsRule(row) || (followsHeader && IsDrawn(row)); // Markdown needs only one dash
    }

    /// <summary>Whether a row consists of nothing but lines such as ---, :---: and +===+.</summary>
    public static bool IsRule(string[] row) => IsDrawn(row) && row.Any(cell => cell.Count(c => c is '-' or '=') >= 3);

    private static bool IsDrawn(string[] row) => row.SelectMany(cell => cell).All("-=+: \t".Contains);

    [GeneratedRegex(
        @"^\s*(\(\d+ rows?( affected)?\)|\d+ rows? (in set\b.*|selected\.))\s*$", RegexOptions.ExplicitCapture)]
    private static partial Regex Footer();
}
