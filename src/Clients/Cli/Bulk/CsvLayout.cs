using System.Text.RegularExpressions;

namespace OrleansKv.Cli.Bulk;

/// <summary>Where the header of a CSV file is, and how it separates its fields.</summary>
/// <param name="LinesAbove">The lines before the header, such as a title.</param>
/// <param name="IsPadded">
/// Whether the header has spaces or tabs beside its separators. If so, the fields of all rows are trimmed.
/// </param>
internal sealed partial record CsvLayout(char Separator, int LinesAbove, bool IsPadded)
{
    public string SeparatorName => Separator == '\t' ? "a tab" : $"'{Separator}'";

    /// <summary>Finds the first line with the columns key and value, and reports how the file will be read.</summary>
    /// <param name="head">The first bytes of the file, as <see cref="ByteText"/>.</param>
    /// <param name="isLast">Whether the head cannot grow any further.</param>
    /// <returns>Null if a longer head is needed.</returns>
    /// <exception cref="CliException">There is no header, or rows above it would be lost.</exception>
    public static CsvLayout? Find(string head, bool isLast, ImportNotes notes)
    {
        var lines = head.Split(["\r\n", "\n", "\r"], StringSplitOptions.None);
        var declared = SeparatorLine().Match(lines[0]).Groups[1].Value;
        var layout = lines.SkipLast(isLast ? 0 : 1).Select((line, index) => Of(line, index, declared))
            .FirstOrDefault(found => found is not null);
        if (layout is null && isLast)
            throw CliException.Usage(
                "The table has no header with the columns key and value: add one, or rename the columns. Its first "
                + $"line begins '{ByteText.Show(lines[0][..Math.Min(lines[0].Length, 60)])}'. {BulkFormats.Advice}");
        layout?.Report(lines[(declared == "" ? 0 : 1)..layout.LinesAbove], notes);
        return layout;
    }

    /// <param name="declared">The separator that a line "sep=" has named; empty if there is none.</param>
    /// <returns>Null if the line is not a header.</returns>
    private static CsvLayout? Of(string line, int linesAbove, string declared)
    {
        foreach (var separator in $"{declared},;\t|")
        {
            var cells = ByteText.WithoutMark(line).Split(separator);
            if (Column("key") is { } key && Column("value") is { } value)
                return new(separator, linesAbove, key.Trim(' ', '\t') != key || value.Trim(' ', '\t') != value);

            string? Column(string name) => cells.FirstOrDefault(
                cell => cell.Trim(' ', '\t', '"').Equals(name, StringComparison.OrdinalIgnoreCase));
        }
        return null;
    }

    [GeneratedRegex("^\"?sep=([,;|:\t])\"?[,;\t]*$")]
    private static partial Regex SeparatorLine();

    private void Report(string[] above, ImportNotes notes)
    {
        string[] titles = [.. above.Where(line => !EnvEntries.IsBlankOrComment(line))];
        notes.Inform(
            $"Reading it as CSV, separated by {SeparatorName}"
            + (IsPadded ? ", without the spaces around fields" : "")
            + (titles.Length > 0 ? $", from the header in line {LinesAbove + 1:N0} on." : "."));
        // A file that was sorted together with its header has rows above it.
        var rows = titles.Count(line => line.Split(Separator).Count(cell => cell.Trim(' ', '\t', '"') != "") > 1);
        if (rows > 0)
            notes.ReportLoss(
                $"The header has {Print.Count(rows, "line")} with fields above it. Lines above the header are not "
                + "imported; if they are rows, move the header to the top.");
    }
}
