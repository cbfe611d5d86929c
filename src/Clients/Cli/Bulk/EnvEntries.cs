using System.Text;
using System.Text.RegularExpressions;
using OrleansKv.Cli.Store;

namespace OrleansKv.Cli.Bulk;

/// <summary>The assignments of a .env file, by the rules that its many readers have in common (docs/cli.md).</summary>
internal sealed partial class EnvEntries(Stream stream) : IEntryReader
{
    private const string Escapes = "nrt\"\\$";
    private const string Meanings = "\n\r\t\"\\$";
    private const string NeverClosed = "the quote is never closed, so the rest of the file was not imported";

    /// <summary>
    /// The most lines that a value can have, since each line break takes a byte. Further ones are not kept in memory.
    /// </summary>
    private const int MaxLines = Limits.ValueBytes + 1;

    private readonly SettingLines _lines = new(stream);

    /// <summary>
    /// Pending errors, one for each line inside a rejected multi-line value that looks like a setting of its own.
    /// </summary>
    private readonly Queue<(long Line, string Name)> _swallowed = [];

    /// <summary>The line where that rejected value begins.</summary>
    private long _rejectedLine;

    private long _number;

    public static bool IsBlankOrComment(string line) => line.AsSpan().TrimStart(" \t") is [] or ['#', ..];

    public async ValueTask<RawEntry?> NextAsync(CancellationToken cancellation)
    {
        if (_swallowed.TryDequeue(out var swallowed))
            return new(++_number, swallowed.Line)
            {
                Key = ByteText.Show(swallowed.Name),
                Problem = $"the line is inside the rejected value of line {_rejectedLine:N0}",
            };
        if (await _lines.BeginAsync(cancellation) is not { } line) return null;
        var entry = new RawEntry(++_number, _lines.Number);
        if (IsBlankOrComment(line)) return entry;
        if (Section().IsMatch(line))
            throw new InvalidDataException(
                $"Line {entry.Line:N0} begins a section, so this is an INI or TOML file and not a .env file.");
        if (Assignment().Match(line) is not { Success: true } match)
            return entry with { Problem = "the line is not NAME=value" };
        try
        {
            var (name, rest) = (match.Groups["name"].Value, line[match.Length..]);
            entry = entry with { Key = ByteText.Show(name) };
            var text = rest.TrimStart(' ', '\t') switch
            {
                [('"' or '\'' or '`') and var quote, .. var inside] => await QuotedAsync(quote, inside, cancellation),
                ['{' or '[' or '(', ..] open => await BracketedAsync(open, cancellation),
                var begin when PemBegin().IsMatch(begin) => await PemAsync(begin, cancellation),
                _ => Plain(rest),
            };
            if (text.Value.Length > Limits.ValueBytes) throw TooLong();
            return entry with
            {
                Key = ByteText.Decode(name),
                Text = text with { Value = ByteText.Decode(text.Value) },
            };
        }
        catch (FormatException e)
        {
            return entry with { Problem = e.Message };
        }
    }

    private static bool IsAssignment(string line) => Assignment().IsMatch(line);

    private static FormatException TooLong() => new(Content.TooLong().Message);

    /// <summary>Adds a line to a value. Beyond <see cref="MaxLines"/>, it replaces the last, to find the end.</summary>
    private static void Add(List<string> lines, string next)
    {
        if (lines.Count > MaxLines) lines[^1] = next;
        else lines.Add(next);
    }

    private static string? VariablesIn(string written) =>
        Variable().IsMatch(written) ? "Variables such as ${NAME} are not expanded" : null;

    private static bool IsPemEnd(string line) => line.StartsWith("-----END ", StringComparison.Ordinal);

    private static TextEntry Plain(string rest, string? warning = null)
    {
        var parts = Comment().Split(rest, 2);
        var value = parts[0].Trim(' ', '\t');
        var isCut = parts is [_, var comment]
            && (comment is [not (' ' or '\t' or '#'), ..] || "\"'".Any(quote => value.AsSpan().Count(quote) % 2 == 1));
        return new(value)
        {
            Warnings =
            [
                warning, VariablesIn(value),
                isCut ? "A # after a space begins a comment; to keep it, quote the value" : null,
                JavaEscape().IsMatch(value)
                    ? "Backslashes outside quotes are kept; to read them as Java does, name the file *.properties"
                    : null,
            ],
        };
    }

    /// <summary>
    /// Reads a value that begins with a bracket. JSON needs no quotes, even if it has a # or spans lines.
    /// </summary>
    private async ValueTask<TextEntry> BracketedAsync(string first, CancellationToken cancellation)
    {
        var (lines, depth) = (new List<string> { first }, 0);
        int end;
        while ((end = CloseBrackets(lines[^1], ref depth)) < 0
            && await NextOfValueAsync(line => IsAssignment(line) && line[0] > ' ', cancellation) is { } next)
            Add(lines, next);
        if (lines.Count > MaxLines) throw TooLong();
        if (end >= 0 && IsBlankOrComment(lines[^1][end..]) && lines[^1][end..] is not ['#', ..]
            && string.Join('\n', lines[..^1].Append(lines[^1][..end])) is var json
            && ValueJson.IsWellFormed(Encoding.Latin1.GetBytes(json)))
            return new(json) { Warnings = [VariablesIn(json)] };
        return lines.Skip(1).All(IsBlankOrComment)
            ? Plain(first, end < 0 ? "The value begins with a bracket that is never closed" : null)
            : throw Rejected($"the value continues to line {_lines.Number:N0}, and is not JSON: quote it", lines);
    }

    private async ValueTask<TextEntry> PemAsync(string first, CancellationToken cancellation)
    {
        var lines = new List<string> { first };
        // Inside a block, a line such as YQ== is base64. Between blocks, it is the next setting.
        var isInBlock = true;
        while (await NextOfValueAsync(isInBlock ? LooksLikeSetting : IsAssignment, cancellation) is { } next)
        {
            Add(lines, next);
            if (next.StartsWith("-----BEGIN ", StringComparison.Ordinal)) isInBlock = true;
            else if (IsPemEnd(next)) isInBlock = false;
        }
        if (lines.Count > MaxLines) throw TooLong();
        var last = lines.FindLastIndex(IsPemEnd);
        if (last < 0 && !lines.Skip(1).All(IsBlankOrComment))
            throw Rejected($"the value continues to line {_lines.Number:N0}, and has no line -----END", lines);
        var count = Math.Max(last + 1, 1);
        _lines.Unread(lines[count..]);
        return new(string.Join('\n', lines[..count]).TrimEnd(' ', '\t'));
    }

    /// <returns>The next line of a value without quotes; null if the file ends or another setting begins.</returns>
    private async ValueTask<string?> NextOfValueAsync(Func<string, bool> isSetting, CancellationToken cancellation)
    {
        var line = await _lines.ContinueAsync(cancellation);
        if (line is null || !isSetting(line)) return line;
        _lines.Unread([line]);
        return null;
    }

    private async ValueTask<TextEntry> QuotedAsync(char quote, string first, CancellationToken cancellation)
    {
        var (lines, value) = (new List<string> { first }, new StringBuilder());
        int end;
        while ((end = Unquote(lines[^1], quote, value)) < 0 && await _lines.ContinueAsync(cancellation) is { } next)
        {
            Add(lines, next);
            value.Append('\n');
        }
        if (lines.Count > MaxLines) throw end < 0 ? new(NeverClosed) : TooLong();
        if (end < 0 || !IsBlankOrComment(lines[^1][(end + 1)..]))
        {
            if (quote != '"' || !EscapedEnd().IsMatch(first))
                throw Rejected(
                    end < 0 ? NeverClosed : $"text follows the closing quote in line {_lines.Number:N0}", lines);
            _lines.Unread(lines[1..]);
            throw new FormatException("a backslash escapes the closing quote: put the value in single quotes");
        }
        if (value.Length > Limits.ValueBytes) throw TooLong();
        var written = string.Join('\n', lines[..^1].Append(lines[^1][..end]));
        return new(value.ToString())
        {
            Warnings =
            [
                quote == '"' ? VariablesIn(written) : null,
                quote == '`' ? "Backticks are read as quotes, and no command is run" : null,
                lines.Skip(1).Any(LooksLikeSetting) ? "The quoted value includes lines that look like settings" : null,
            ],
            Losses =
            [
                quote == '"' && written.Length != value.Length && Backslashes.LookLiteral(written, Escapes)
                    ? "Backslashes in double quotes are read as escapes; to keep them, use single quotes"
                    : null,
            ],
        };
    }

    /// <summary>
    /// Creates the error for a multi-line value, and queues one for each setting that it may have swallowed.
    /// </summary>
    /// <param name="lines">The lines of the value, which were read last.</param>
    private FormatException Rejected(string why, List<string> lines)
    {
        _rejectedLine = _lines.Number - lines.Count + 1;
        foreach (var (index, line) in lines.Index().Skip(1).Where(each => LooksLikeSetting(each.Item)))
            _swallowed.Enqueue((_rejectedLine + index, Assignment().Match(line).Groups["name"].Value));
        return new(why);
    }

    /// <summary>
    /// Whether a line is NAME=value. The last line of base64, whose equals signs are only padding, does not count.
    /// </summary>
    private static bool LooksLikeSetting(string line) => IsAssignment(line.TrimEnd('=', ' ', '\t'));

    /// <returns>Where the closing quote is; -1 if the value continues in the next line.</returns>
    private static int Unquote(string line, char quote, StringBuilder value)
    {
        for (var i = 0; i < line.Length; i++)
        {
            if (line[i] == quote)
            {
                var closing = i;
                for (; quote == '\'' && ApostropheAt(line.AsSpan(i + 1)) is > 0 and var length; i += length)
                    value.Append('\'');
                if (i == closing || line.AsSpan(i + 1) is not ['\'', ..]) return i;
                i++; // the quote reopens
                continue;
            }
            if (quote == '\'' && IsEscapedApostrophe(line.AsSpan(i)))
            {
                value.Append(line[++i]);
                continue;
            }
            var escape = quote == '"' && line[i] == '\\' && i + 1 < line.Length ? Escapes.IndexOf(line[i + 1]) : -1;
            value.Append(escape < 0 ? line[i] : Meanings[escape]);
            if (escape >= 0) i++;
        }
        return -1;
    }

    /// <summary>
    /// Whether text in single quotes begins with an escaped apostrophe, as in 'Let\'s'. Where the quote can close
    /// instead, as in 'C:\Temp\', it does.
    /// </summary>
    private static bool IsEscapedApostrophe(ReadOnlySpan<char> text) => text is ['\\', '\'', .. var rest]
        && rest.TrimStart(" \t") is not ([] or ['#', ..]) && ApostropheAt(rest) == 0;

    /// <summary>The length of a shell's escaped apostrophe, as in 'it'\''s' and 'it'"'"'s'; otherwise 0.</summary>
    private static int ApostropheAt(ReadOnlySpan<char> text) =>
        text.StartsWith("\\'") ? 2 : text.StartsWith("\"'\"") ? 3 : 0;

    /// <returns>The position after the bracket that closes the first one; -1 if it is not in this line.</returns>
    private static int CloseBrackets(string line, ref int depth)
    {
        var isInString = false;
        for (var i = 0; i < line.Length; i++)
        {
            if (line[i] == '\\') i++;
            else if (line[i] == '"') isInString = !isInString;
            else if (!isInString && line[i] is '{' or '[' or '(') depth++;
            else if (!isInString && line[i] is '}' or ']' or ')' && --depth == 0) return i + 1;
        }
        return -1;
    }

    [GeneratedRegex(@"\\""[ \t]*(?:#|$)")]
    private static partial Regex EscapedEnd();

    [GeneratedRegex(@"\\[:=#! ]|\\u[0-9A-Fa-f]{4}|^[^\\]*\\$|:\\\\")]
    private static partial Regex JavaEscape();

    [GeneratedRegex(@"^-----BEGIN (?:(?!--)[ -~])+-----[ \t]*$")]
    private static partial Regex PemBegin();

    [GeneratedRegex(@"^[ \t]*(?:export[ \t]+)?(?<name>[A-Za-z0-9_\x80-\xFF][A-Za-z0-9_.:/\x80-\xFF-]*)[ \t]*=")]
    private static partial Regex Assignment();

    [GeneratedRegex(@"^[ \t]*\[.+\][ \t]*$")]
    private static partial Regex Section();

    [GeneratedRegex(@"[ \t]#")]
    private static partial Regex Comment();

    [GeneratedRegex(@"(?<!\\)\$[{(A-Za-z_]")]
    private static partial Regex Variable();
}
