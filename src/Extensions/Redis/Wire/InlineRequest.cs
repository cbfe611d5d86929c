using System.Globalization;

namespace OrleansKv.Redis.Wire;

/// <summary>
/// Splits an inline command into arguments: plain words, "double-quoted text" with escapes such as \n and \x41, and
/// 'single-quoted text'.
/// </summary>
internal static class InlineRequest
{
    /// <exception cref="RespException">A quote is not closed, or no space follows it.</exception>
    public static byte[][] Split(ReadOnlySpan<byte> line)
    {
        var words = new List<byte[]>();
        var word = new List<byte>();
        while (!(line = line.TrimStart(Spaces)).IsEmpty)
        {
            var plain = line.IndexOfAny(" \t\r\"'"u8) is >= 0 and var end ? end : line.Length;
            word.AddRange(line[..plain]);
            line = line[plain..];
            if (line is [(byte)'"' or (byte)'\'', ..]) line = ReadQuoted(line[0], line[1..], word);
            words.Add([.. word]);
            word.Clear();
        }
        return [.. words];
    }

    /// <summary>Returns the first word of an unfinished line, without its quotes.</summary>
    public static byte[] NameOf(ReadOnlySpan<byte> begin)
    {
        begin = begin.TrimStart(Spaces);
        return begin[..(begin.IndexOfAny(Spaces) is >= 0 and var end ? end : begin.Length)].Trim("\"'"u8).ToArray();
    }

    private static ReadOnlySpan<byte> Spaces => " \t\r\v\f"u8;

    /// <returns>What follows the closing quote.</returns>
    private static ReadOnlySpan<byte> ReadQuoted(byte quote, ReadOnlySpan<byte> rest, List<byte> word)
    {
        while (!rest.IsEmpty && rest[0] != quote)
        {
            var (one, length) = quote == '"' ? Unescape(rest)
                : rest.StartsWith("\\'"u8) ? (quote, 2)
                : (rest[0], 1);
            word.Add(one);
            rest = rest[length..];
        }
        return rest.Length == 1 || (rest.Length > 1 && Spaces.Contains(rest[1]))
            ? rest[1..]
            : throw new RespException("unbalanced quotes in request");
    }

    private static (byte Byte, int Length) Unescape(ReadOnlySpan<byte> text)
    {
        if (text is not [(byte)'\\', var escaped, ..]) return (text[0], 1);
        if (text is [_, (byte)'x', var high, var low, ..]
            && char.IsAsciiHexDigit((char)high) && char.IsAsciiHexDigit((char)low))
            return (byte.Parse(text[2..4], NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture), 4);
        return ("nrtba"u8.IndexOf(escaped) is >= 0 and var letter ? "\n\r\t\b\a"u8[letter] : escaped, 2);
    }
}
