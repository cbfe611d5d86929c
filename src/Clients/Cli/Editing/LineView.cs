using System.Text;

namespace OrleansKv.Cli.Editing;

/// <summary>
/// The single row that shows a line. A line longer than the terminal scrolls sideways by half a row, so that
/// nothing wraps, even if the terminal is resized.
/// </summary>
/// <param name="Row">What to write, the prompt included.</param>
/// <param name="Column">Cells between the left edge and the cursor.</param>
internal readonly record struct LineView(string Row, int Column)
{
    private const int MinRoom = 10;

    /// <param name="width">The width of the terminal, in cells.</param>
    public static LineView Of(string prompt, string text, int cursor, int width)
    {
        var left = Cells.Width(prompt);
        // The last column is left empty: some terminals wrap when it is written.
        var room = Math.Max(MinRoom, width - left - 1);
        var before = Cells.Width(text.AsSpan(0, cursor));
        var skip = before < room ? 0 : ((before - room) / (room / 2) + 1) * (room / 2);
        var row = new StringBuilder(prompt);
        var (at, cells) = Skip(text, skip);
        var column = left + before - cells;
        var end = cells + room;
        if (cells > 0) at = Mark(row, text, at, ref cells, '<');
        while (at < text.Length)
        {
            var next = Cells.Next(text, at);
            var wide = Cells.CharacterWidth(text.AsSpan(at, next - at));
            if (cells + wide > (next < text.Length ? end - 1 : end)) break;
            row.Append(text, at, next - at);
            (at, cells) = (next, cells + wide);
        }
        if (at < text.Length) row.Append('>');
        return new(row.ToString(), column);
    }

    private static (int At, int Cells) Skip(string text, int skip)
    {
        var (at, cells) = (0, 0);
        while (cells < skip)
        {
            var next = Cells.Next(text, at);
            cells += Cells.CharacterWidth(text.AsSpan(at, next - at));
            at = next;
        }
        return (at, cells);
    }

    /// <summary>
    /// Draws a scroll marker in place of one character, at the same width, and returns the index of the next character.
    /// </summary>
    private static int Mark(StringBuilder row, string text, int at, ref int cells, char mark)
    {
        var next = Cells.Next(text, at);
        var wide = Cells.CharacterWidth(text.AsSpan(at, next - at));
        row.Append(mark, wide);
        cells += wide;
        return next;
    }
}

/// <summary>Lays out completion choices in columns, as ls does with file names.</summary>
internal static class Columns
{
    private const int Gap = 2;

    /// <param name="most">The most rows; what does not fit is only counted.</param>
    public static IEnumerable<string> Rows(IReadOnlyList<string> texts, int width, int most)
    {
        var shown = texts.Select(Print.Name).ToList();
        var wide = Math.Min(width - 1, shown.Max(t => Cells.Width(t)) + Gap);
        var across = Math.Max(1, (width - 1) / wide);
        var rows = shown.Chunk(across).ToList();
        most = Math.Max(1, most);
        var fit = rows.Count <= most ? rows.Count : most - 1;
        foreach (var row in rows.Take(fit))
            yield return string.Concat(row.Select(t => Pad(t, wide))).TrimEnd();
        if (fit < rows.Count) yield return $"... and {texts.Count - fit * across} more";
    }

    private static string Pad(string text, int cells) =>
        text + new string(' ', Math.Max(0, cells - Cells.Width(text)));
}
