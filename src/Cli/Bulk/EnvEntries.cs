using System.Text;
using System.Text.RegularExpressions;

namespace OrleansKv.Cli.Bulk;

/// <summary>The assignments of a .env file, by the rules that its many readers have in common (docs/cli.md).</summary>
internal sealed partial class EnvEntries(Stream stream, TextDecoder decoder) : IEntryReader
{
    private const string NotExpanded = "Variables such as ${NAME} are not expanded";

    private readonly ByteLines _lines = new(stream);
    private long _number;

    public static bool IsAssignment(string line) => Assignment().IsMatch(line);

    public static bool IsBlankOrComment(string line) => line.AsSpan().TrimStart(" \t") is [] or ['#', ..];

    public async ValueTask<RawEntry?> NextAsync(CancellationToken cancellation)
    {
        if (await ReadLineAsync(cancellation) is not { } line) return null;
        var entry = new RawEntry(++_number, _lines.Number);
        if (IsBlankOrComment(line = TextDecoder.WithoutMark(line))) return entry;
        if (Section().IsMatch(line))
            throw new InvalidDataException(
                $"Line {entry.Line:N0} begins a section, so this is an INI or TOML file and not a .env file.");
        if (Assignment().Match(line) is not { Success: true } match)
            return entry with { Problem = "the line is not NAME=value" };
        try
        {
            var (value, problem, hasVariable) = await ValueAsync(line[match.Length..], cancellation);
            entry = entry with { Key = decoder.Decode(match.Groups["name"].Value, entry.Line) };
            if (problem is not null) return entry with { Problem = problem };
            var warning = hasVariable ? NotExpanded : null;
            return entry with { Text = new(decoder.Decode(value, entry.Line), Warning: warning) };
        }
        catch (FormatException e)
        {
            return entry with { Problem = e.Message };
        }
    }

    /// <param name="rest">What follows the equals sign.</param>
    private async ValueTask<(string Value, string? Problem, bool HasVariable)> ValueAsync(
        string rest, CancellationToken cancellation)
    {
        if (rest.TrimStart(' ', '\t') is not [('"' or '\'' or '`') and var quote, .. var line])
        {
            var plain = Comment().Split(rest, 2)[0].Trim(' ', '\t');
            return (plain, null, Variable().IsMatch(plain));
        }
        var (value, hasVariable) = (new StringBuilder(), false);
        int end;
        while (true)
        {
            end = Unquote(line, quote, value);
            hasVariable |= quote == '"' && Variable().IsMatch(end < 0 ? line : line[..end]);
            if (end >= 0) break;
            if (value.Append('\n').Length > ByteLines.MaxBytes)
                throw new InvalidDataException($"A quote before line {_lines.Number:N0} is never closed.");
            if (await ReadLineAsync(cancellation) is not { } next)
                return ("", "the quote is never closed, so the rest of the file was not imported", false);
            line = next;
        }
        var problem = quote == '`' ? "backticks are quotes to some programs and a command to others: use ' or \""
            : IsBlankOrComment(line[(end + 1)..]) ? null
            : $"text follows the closing quote in line {_lines.Number:N0}";
        return (value.ToString(), problem, hasVariable);
    }

    /// <returns>Where the closing quote is; -1 if the value continues in the next line.</returns>
    private static int Unquote(string line, char quote, StringBuilder value)
    {
        const string Escapes = "nrt\"\\$";
        const string Meanings = "\n\r\t\"\\$";
        for (var i = 0; i < line.Length; i++)
        {
            if (line[i] == quote) return i;
            var escape = quote == '"' && line[i] == '\\' && i + 1 < line.Length ? Escapes.IndexOf(line[i + 1]) : -1;
            value.Append(escape < 0 ? line[i] : Meanings[escape]);
            if (escape >= 0) i++;
        }
        return -1;
    }

    /// <returns>One character for each byte, for the <see cref="TextDecoder"/>.</returns>
    private async ValueTask<string?> ReadLineAsync(CancellationToken cancellation)
    {
        if (await _lines.NextAsync(cancellation) is not { } line) return null;
        if (line.IsCut) throw new InvalidDataException($"Line {_lines.Number:N0} is too long for a value.");
        // Otherwise a file with the line ends of old Macs would be stored as one value.
        if (line.Bytes.Span.TrimEnd((byte)'\r') is var text && text.Contains((byte)'\r'))
            throw new InvalidDataException(
                $"Line {_lines.Number:N0} has a carriage return inside: convert the file with tr '\\r' '\\n'.");
        return Encoding.Latin1.GetString(text);
    }

    [GeneratedRegex(@"^[ \t]*(?:export[ \t]+)?(?<name>[A-Za-z0-9_\x80-\xFF][A-Za-z0-9_.:/\x80-\xFF-]*)[ \t]*=")]
    private static partial Regex Assignment();

    [GeneratedRegex(@"^[ \t]*\[.+\][ \t]*$")]
    private static partial Regex Section();

    [GeneratedRegex(@"[ \t]#")]
    private static partial Regex Comment();

    [GeneratedRegex(@"(?<!\\)\$[{(A-Za-z_]")]
    private static partial Regex Variable();
}
