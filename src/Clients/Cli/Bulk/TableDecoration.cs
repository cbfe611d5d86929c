using System.Text.RegularExpressions;

namespace OrleansKv.Cli.Bulk;

/// <summary>Recognizes the lines that Markdown and SQL clients put around the rows of a table.</summary>
internal static partial class TableDecoration
{
    /// <summary>Whether a line without separators is a horizontal rule, or a footer such as "(2 rows)".</summary>
    public static bool IsRuleOrFooter(string line) => IsLine(line) || Footer().IsMatch(line);

    /// <summary>
    /// Whether a row with these cells is a horizontal rule. In ordinary CSV, a rule must follow the header directly;
    /// later, dashes may be data.
    /// </summary>
    public static bool IsRule(string key, string value, char separator, bool followsHeader)
    {
        if (separator != '|') return followsHeader && IsLine(key) && IsLine(value);
        if (followsHeader && MarkdownRule().IsMatch(key) && MarkdownRule().IsMatch(value)) return true;
        return IsLine(key) && (IsLine(value) || (value is "" && key.Contains('+'))); // as in |----+----|
    }

    /// <summary>Whether a cell is nothing but a line such as ---, :---: or +===+.</summary>
    public static bool IsLine(string cell) => cell.All("-=+: \t".Contains) && cell.Count(c => c is '-' or '=') >= 3;

    /// <summary>A cell of the rule under a Markdown header, which needs only one dash.</summary>
    [GeneratedRegex(@"^\s*:?-+:?\s*$")]
    private static partial Regex MarkdownRule();

    [GeneratedRegex(
        @"^\s*(\(\d+ rows?( affected)?\)|\d+ rows? (in set\b.*|selected\.))\s*$", RegexOptions.ExplicitCapture)]
    private static partial Regex Footer();
}
