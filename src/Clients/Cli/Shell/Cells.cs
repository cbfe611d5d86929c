using System.Globalization;
using Wcwidth;

namespace OrleansKv.Cli.Shell;

/// <summary>
/// Text as a terminal shows it: what a reader sees as one character (a base with its marks, a joined emoji) is
/// one stop of the cursor, and is zero, one or two cells wide.
/// </summary>
internal static class Cells
{
    /// <returns>Where the character that begins at <paramref name="at"/> ends.</returns>
    public static int Next(string text, int at) =>
        at >= text.Length ? text.Length : at + StringInfo.GetNextTextElementLength(text, at);

    /// <returns>Where the character that ends at <paramref name="at"/> begins.</returns>
    public static int Previous(string text, int at)
    {
        var begin = 0;
        for (var next = Next(text, 0); next < at; next = Next(text, next)) begin = next;
        return begin;
    }

    public static int Width(ReadOnlySpan<char> text)
    {
        var width = 0;
        while (text.Length > 0)
        {
            var length = StringInfo.GetNextTextElementLength(text);
            width += CharacterWidth(text[..length]);
            text = text[length..];
        }
        return width;
    }

    /// <summary>The cells of one displayed character; 0 for a control character.</summary>
    public static int CharacterWidth(ReadOnlySpan<char> character) =>
        Math.Max(0, UnicodeCalculator.GetWidth(character));
}

/// <summary>The few control sequences that a line editor needs; only dumb terminals lack them.</summary>
internal static class Ansi
{
    public const string ClearScreen = "\u001b[H\u001b[2J";

    /// <summary>Redraws the current row, with the cursor in a column.</summary>
    public static string Row(string text, int column) =>
        $"\r\u001b[K{text}\r" + (column > 0 ? $"\u001b[{column}C" : "");

    /// <summary>
    /// Returns the control sequence that moves the cursor up and clears the screen from there. It erases an input line
    /// that wrapped when the window became narrower.
    /// </summary>
    /// <param name="rows">How many rows the cursor is below that start.</param>
    public static string Rewind(int rows) => (rows > 0 ? $"\u001b[{rows}A" : "") + "\r\u001b[J";
}
