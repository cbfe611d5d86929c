using System.Globalization;
using System.Text;

namespace OrleansKv.Cli.Shell;

/// <summary>
/// Text as a terminal shows it: what a reader sees as one character (a base with its marks, a joined emoji) is
/// one stop of the cursor, and is zero, one or two cells wide.
/// </summary>
internal static class Cells
{
    // East Asian Width W and F of Unicode 16, adjacent ranges merged.
    private static readonly (int First, int Last)[] Wide =
    [
        (0x1100, 0x115F), (0x231A, 0x231B), (0x2329, 0x232A), (0x23E9, 0x23EC), (0x23F0, 0x23F0),
        (0x23F3, 0x23F3), (0x25FD, 0x25FE), (0x2614, 0x2615), (0x2630, 0x2637), (0x2648, 0x2653),
        (0x267F, 0x267F), (0x268A, 0x268F), (0x2693, 0x2693), (0x26A1, 0x26A1), (0x26AA, 0x26AB),
        (0x26BD, 0x26BE), (0x26C4, 0x26C5), (0x26CE, 0x26CE), (0x26D4, 0x26D4), (0x26EA, 0x26EA),
        (0x26F2, 0x26F3), (0x26F5, 0x26F5), (0x26FA, 0x26FA), (0x26FD, 0x26FD), (0x2705, 0x2705),
        (0x270A, 0x270B), (0x2728, 0x2728), (0x274C, 0x274C), (0x274E, 0x274E), (0x2753, 0x2755),
        (0x2757, 0x2757), (0x2795, 0x2797), (0x27B0, 0x27B0), (0x27BF, 0x27BF), (0x2B1B, 0x2B1C),
        (0x2B50, 0x2B50), (0x2B55, 0x2B55), (0x2E80, 0x303E), (0x3041, 0x4DBF), (0x4E00, 0xA4CF),
        (0xA960, 0xA97C), (0xAC00, 0xD7A3), (0xF900, 0xFAFF), (0xFE10, 0xFE19), (0xFE30, 0xFE6B),
        (0xFF01, 0xFF60), (0xFFE0, 0xFFE6), (0x16FE0, 0x18CFF), (0x1AFF0, 0x1B2FB), (0x1D300, 0x1D376),
        (0x1F004, 0x1F004), (0x1F0CF, 0x1F0CF), (0x1F18E, 0x1F18E), (0x1F191, 0x1F19A),
        (0x1F200, 0x1F320), (0x1F32D, 0x1F335), (0x1F337, 0x1F37C), (0x1F37E, 0x1F393),
        (0x1F3A0, 0x1F3CA), (0x1F3CF, 0x1F3D3), (0x1F3E0, 0x1F3F0), (0x1F3F4, 0x1F3F4),
        (0x1F3F8, 0x1F43E), (0x1F440, 0x1F440), (0x1F442, 0x1F4FC), (0x1F4FF, 0x1F53D),
        (0x1F54B, 0x1F54E), (0x1F550, 0x1F567), (0x1F57A, 0x1F57A), (0x1F595, 0x1F596),
        (0x1F5A4, 0x1F5A4), (0x1F5FB, 0x1F64F), (0x1F680, 0x1F6C5), (0x1F6CC, 0x1F6CC),
        (0x1F6D0, 0x1F6D2), (0x1F6D5, 0x1F6D7), (0x1F6DC, 0x1F6DF), (0x1F6EB, 0x1F6EC),
        (0x1F6F4, 0x1F6FC), (0x1F7E0, 0x1F7EB), (0x1F7F0, 0x1F7F0), (0x1F90C, 0x1F93A),
        (0x1F93C, 0x1F945), (0x1F947, 0x1F9FF), (0x1FA70, 0x1FAFF), (0x20000, 0x3FFFD),
    ];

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

    /// <summary>
    /// Returns the width of one displayed character in cells. That is the width of its widest code point, since a
    /// joined emoji is drawn as one.
    /// </summary>
    public static int CharacterWidth(ReadOnlySpan<char> character)
    {
        var width = 0;
        foreach (var rune in character.EnumerateRunes()) width = Math.Max(width, Width(rune));
        return width;
    }

    private static int Width(Rune rune)
    {
        if (rune.Value < 0x300) return Rune.IsControl(rune) ? 0 : 1;
        var category = Rune.GetUnicodeCategory(rune);
        return category
            is UnicodeCategory.NonSpacingMark or UnicodeCategory.EnclosingMark or UnicodeCategory.Format ? 0
            : IsWide(rune.Value) ? 2 : 1;
    }

    private static bool IsWide(int value)
    {
        var (low, high) = (0, Wide.Length - 1);
        while (low <= high)
        {
            var middle = (low + high) / 2;
            if (value < Wide[middle].First) high = middle - 1;
            else if (value > Wide[middle].Last) low = middle + 1;
            else return true;
        }
        return false;
    }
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
