using System.Globalization;
using System.Text;

namespace OrleansKv.Cli.Editing;

/// <summary>A word of a line, and its position in the line.</summary>
/// <param name="Text">Without its quotes and escapes.</param>
/// <param name="IsPlain">Its first character is not quoted, so it may have a meaning, as in @file.</param>
/// <param name="IsOpen">A quote or an escape in it is not complete.</param>
internal readonly record struct Token(string Text, int Begin, int End, bool IsPlain, bool IsOpen)
{
    /// <summary>The first escape outside quotes that may be meant literally, as in CORP\rita; null if none.</summary>
    public string? BareEscape { get; init; }

    /// <summary>Whether parsing removed quotes that enclosed only part of the word, as in ['a','b'].</summary>
    public bool LostQuotes { get; init; }

    /// <summary>Whether the word is a single unquoted #, which may begin a comment.</summary>
    public bool IsHash => Text == "#" && End == Begin + 1;
}

/// <summary>
/// Splits a prompt line into words at spaces. 'Single quotes' keep everything literally, "double quotes" everything
/// except backslash escapes. A JSON object or array needs no quotes.
/// </summary>
internal static class Splitter
{
    private const string Escapes = "\\\" \\' \\\\ \\n \\t \\r \\0 \\u0041";

    /// <exception cref="CliException">A quote is left open or an escape is unknown.</exception>
    public static List<Token> Split(string line)
    {
        var tokens = SplitSoFar(line, strict: true);
        if (tokens.Count == 0 || !tokens[^1].IsOpen) return tokens;
        throw CliException.Usage(
            line.EndsWith('\\')
                ? "A trailing backslash must be escaped: write \\\\."
                : "A quote is not closed.");
    }

    /// <summary>Splits a line that is still being typed, so its last word may have an unclosed quote.</summary>
    public static List<Token> SplitSoFar(string line, bool strict = false)
    {
        var tokens = new List<Token>();
        var at = 0;
        while (true)
        {
            while (at < line.Length && char.IsWhiteSpace(line[at])) at++;
            if (at == line.Length) return tokens;
            tokens.Add(JsonWord.EndOf(line, at) is { } end
                ? new(line[at..end], at, at = end, IsPlain: true, IsOpen: false)
                : Next(line, ref at, strict));
        }
    }

    private static Token Next(string line, ref int at, bool strict)
    {
        var word = new StringBuilder();
        var begin = at;
        var quote = '\0';
        string? bare = null;
        int? firstClosing = null;
        for (; at < line.Length; at++)
        {
            var c = line[at];
            if (quote != '\0' && c == quote)
            {
                quote = '\0';
                firstClosing ??= at;
            }
            else if (strict && quote == '\0' && c == '"' && JsonWord.IsOpening(line[begin])) throw BrokenJson();
            else if (c == '\\' && quote != '\'')
            {
                if (at + 1 == line.Length)
                    return new(word.ToString(), begin, ++at, IsPlain(line[begin]), IsOpen: true);
                var from = at;
                Escape(line, ref at, word, strict);
                // Two backslashes begin the name of a network share; elsewhere they are meant as one.
                if (quote == '\0' && (char.IsAsciiLetterOrDigit(line[from + 1]) || (from == begin && line[at] == '\\')))
                    bare ??= line[from..(at + 1)];
            }
            else if (quote == '\0' && c is ('"' or '\'')) quote = c;
            else if (quote == '\0' && char.IsWhiteSpace(c)) break;
            else word.Append(c);
        }
        return new(word.ToString(), begin, at, IsPlain(line[begin]), quote != '\0')
        {
            BareEscape = bare,
            LostQuotes = firstClosing is { } closing && (closing != at - 1 || line[begin] != line[closing]),
        };
    }

    /// <summary>
    /// Creates the error for a value that begins like JSON but is invalid. Read as plain text, it would silently lose
    /// its quotes.
    /// </summary>
    public static CliException BrokenJson() => CliException.Usage(
        "The value begins like JSON but is not valid JSON: correct it, or put it in 'single quotes'.");

    private static bool IsPlain(char first) => first is not ('"' or '\'' or '\\');

    private static void Escape(string line, ref int at, StringBuilder word, bool strict)
    {
        switch (line[++at])
        {
            case 'n': word.Append('\n'); break;
            case 't': word.Append('\t'); break;
            case 'r': word.Append('\r'); break;
            case '0': word.Append('\0'); break;
            case 'u' when IsHex(line, at + 1):
                word.Append((char)Convert.ToInt32(line.Substring(at + 1, 4), 16));
                at += 4;
                break;
            case var c when c is '"' or '\\' or ' ' or '\'' or '>' or '@' || !strict: word.Append(c); break;
            case var c:
                throw CliException.Usage(
                    $"\\{c} is not an escape: use {Escapes}. 'Single quotes' keep a backslash as it is.");
        }
    }

    private static bool IsHex(string line, int at) =>
        at + 4 <= line.Length && line.Substring(at, 4).All(char.IsAsciiHexDigit);
}

/// <summary>Quotes a text so that the prompt reads it back as the same text.</summary>
internal static class Quoting
{
    public static string Quote(string text) => IsPlain(text) ? text : Open(text) + "\"";

    /// <summary>
    /// Quotes text like <see cref="Quote"/>, but omits the closing quote so that the user can keep typing.
    /// </summary>
    public static string Open(string text)
    {
        if (IsPlain(text)) return text;
        var word = new StringBuilder("\"");
        foreach (var c in text)
        {
            if (c is '"' or '\\') word.Append('\\').Append(c);
            else if (char.IsControl(c)) word.Append(CultureInfo.InvariantCulture, $"\\u{(int)c:x4}");
            else word.Append(c);
        }
        return word.ToString();
    }

    private static bool IsPlain(string text) => text.Length > 0 && text[0] is not ('>' or '@')
        && OptionSpelling.NameIn(text) is null
        && !text.Any(c => char.IsWhiteSpace(c) || char.IsControl(c) || c is '"' or '\'' or '\\');
}
