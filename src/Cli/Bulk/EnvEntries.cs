using System.Text;
using System.Text.Json;
using System.Text.RegularExpressions;

namespace OrleansKv.Cli.Bulk;

/// <summary>The assignments of a .env file, by the rules that its many readers have in common (docs/cli.md).</summary>
internal sealed partial class EnvEntries(Stream stream, TextDecoder decoder) : IEntryReader
{
    private const string Escapes = "nrt\"\\$";
    private const string Meanings = "\n\r\t\"\\$";

    private readonly SettingLines _lines = new(stream);

    /// <summary>
    /// Pending errors, one for each line inside a rejected multi-line value that looks like a setting of its own.
    /// </summary>
    private readonly Queue<RawEntry> _swallowed = [];
    private long _number;

    public static bool IsAssignment(string line) => Assignment().IsMatch(line);

    public static bool IsBlankOrComment(string line) => line.AsSpan().TrimStart(" \t") is [] or ['#', ..];

    public async ValueTask<RawEntry?> NextAsync(CancellationToken cancellation)
    {
        if (_swallowed.TryDequeue(out var swallowed)) return swallowed with { Number = ++_number };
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
            entry = entry with { Key = TextDecoder.Show(name) };
            var text = rest.TrimStart(' ', '\t') switch
            {
                [('"' or '\'' or '`') and var quote, .. var inside] => await QuotedAsync(quote, inside, cancellation),
                ['{' or '[' or '(', ..] open => await BracketedAsync(open, cancellation),
                var begin when PemBegin().IsMatch(begin) => await PemAsync(begin, cancellation),
                _ => Plain(rest),
            };
            return entry with
            {
                Key = decoder.Decode(name, entry.Line),
                Text = text with { Value = decoder.Decode(text.Value, entry.Line) },
            };
        }
        catch (FormatException e)
        {
            return entry with { Problem = e.Message };
        }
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
            lines.Add(next);
        if (end >= 0 && IsBlankOrComment(lines[^1][end..]) && lines[^1][end..] is not ['#', ..]
            && string.Join('\n', lines[..^1].Append(lines[^1][..end])) is var json && IsJson(json))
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
            lines.Add(next);
            if (next.StartsWith("-----BEGIN ", StringComparison.Ordinal)) isInBlock = true;
            else if (IsPemEnd(next)) isInBlock = false;
        }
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
            lines.Add(next);
            value.Append('\n');
        }
        if (end < 0 || !IsBlankOrComment(lines[^1][(end + 1)..]))
        {
            if (quote != '"' || !EscapedEnd().IsMatch(first))
                throw Rejected(
                    end < 0
                        ? "the quote is never closed, so the rest of the file was not imported"
                        : $"text follows the closing quote in line {_lines.Number:N0}",
                    lines);
            _lines.Unread(lines[1..]);
            throw new FormatException("a backslash escapes the closing quote: put the value in single quotes");
        }
        var written = string.Join('\n', lines[..^1].Append(lines[^1][..end]));
        return new(value.ToString())
        {
            Warnings =
            [
                quote == '"' ? VariablesIn(written) : null,
                quote == '"' && written.Length != value.Length && Backslashes.LookLiteral(written, Escapes)
                    ? "Backslashes in double quotes are read as escapes; to keep them, use single quotes"
                    : null,
                quote == '`' ? "Backticks are read as quotes, and no command is run" : null,
                lines.Skip(1).Any(LooksLikeSetting) ? "The quoted value includes lines that look like settings" : null,
            ],
        };
    }

    /// <summary>
    /// Creates the error for a multi-line value, and queues one for each setting that it may have swallowed.
    /// </summary>
    /// <param name="lines">The lines of the value, which were read last.</param>
    private FormatException Rejected(string why, List<string> lines)
    {
        var first = _lines.Number - lines.Count + 1;
        var problem = $"the line is inside the rejected value of line {first:N0}";
        foreach (var (index, line) in lines.Index().Skip(1).Where(each => LooksLikeSetting(each.Item)))
            _swallowed.Enqueue(new(0, first + index, Problem: problem)
            {
                Key = TextDecoder.Show(Assignment().Match(line).Groups["name"].Value),
            });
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
                if (ShellApostrophes().Match(line, i) is not { Success: true } joint) return i;
                value.Append('\'', joint.Groups["one"].Captures.Count);
                i += joint.Length - 1;
                if (!joint.Groups["reopens"].Success) return i;
                continue;
            }
            var escape = quote == '"' && line[i] == '\\' && i + 1 < line.Length ? Escapes.IndexOf(line[i + 1]) : -1;
            value.Append(escape < 0 ? line[i] : Meanings[escape]);
            if (escape >= 0) i++;
        }
        return -1;
    }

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

    private static bool IsJson(string text)
    {
        try
        {
            JsonDocument.Parse(text, ValueJson.Deep).Dispose();
            return true;
        }
        catch (JsonException)
        {
            return false;
        }
    }

    /// <summary>Matches a shell's escaped apostrophes, as in 'it'\''s' and 'it'"'"'s'.</summary>
    [GeneratedRegex(@"\G'(?<one>\\'|""'"")+(?<reopens>')?")]
    private static partial Regex ShellApostrophes();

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
