namespace OrleansKv.Cli.Shell;

/// <summary>Prints rows of text in aligned columns.</summary>
internal static class TextTable
{
    public static void Write(TextWriter output, IReadOnlyList<string[]> rows)
    {
        var widths = rows[0].Select((_, i) => rows.Max(row => Cells.Width(row[i]))).ToArray();
        foreach (var row in rows)
            output.WriteLine(string.Join(
                "  ", row.Select((text, i) => text + new string(' ', widths[i] - Cells.Width(text)))).TrimEnd());
    }
}
