using System.Globalization;
using System.Text;
using System.Text.RegularExpressions;
using OrleansKv.Cli.Store;

namespace OrleansKv.Cli.Bulk;

/// <summary>The entries of a .properties file, as Java's Properties.load reads them.</summary>
internal sealed partial class PropertiesEntries(Stream stream) : IEntryReader
{
    private const string Escapes = "tnrfu\\:=#! \"'";

    /// <summary>
    /// The longest entry that is decoded, which takes several copies. A byte is written as at most six characters, so a
    /// longer entry cannot be stored.
    /// </summary>
    private const int MaxLength = 7 * Limits.ValueBytes;

    private static readonly char[] Blanks = [' ', '\t', '\f'];

    private readonly SettingLines _lines = new(stream);
    private long _number;

    public async ValueTask<RawEntry?> NextAsync(CancellationToken cancellation)
    {
        if ((await _lines.BeginAsync(cancellation))?.TrimStart(Blanks) is not { } line) return null;
        var entry = new RawEntry(++_number, _lines.Number);
        if (line is [] or ['#' or '!', ..]) return entry;
        var whole = new StringBuilder();
        while ((line.Length - line.AsSpan().TrimEnd('\\').Length) % 2 == 1)
        {
            whole.Append(line.AsSpan()[..^1]);
            line = (await _lines.ContinueAsync(cancellation) ?? "").TrimStart(Blanks);
        }
        if (whole.Append(line).Length > MaxLength)
            return entry with
            {
                Key = ByteText.Show(Name().Match(whole.ToString(0, Limits.KeyBytes)).Groups["key"].Value),
                Problem = Content.TooLong().Message,
            };
        try
        {
            var text = ByteText.Decode(whole.ToString());
            var name = Name().Match(text);
            entry = entry with { Key = Unescape(name.Groups["key"].Value) };
            var value = text[name.Length..];
            var warning = Backslashes.LookLiteral(value, Escapes)
                ? "Backslashes are read as escapes; to keep them, double them"
                : !name.Groups["sign"].Success ? "The line has no = or :, so its first word is read as the key"
                : value is ['"', .., '"'] or ['\'', .., '\''] || value.Contains(" #", StringComparison.Ordinal)
                    ? "In a .properties file, quotes and # are a part of the value"
                    : null;
            return entry with { Text = new(Unescape(value)) { Warnings = [warning] } };
        }
        catch (FormatException e)
        {
            return entry with { Problem = e.Message };
        }
    }

    private static string Unescape(string written)
    {
        var (plain, done) = (new StringBuilder(), 0);
        foreach (var escape in Escape().EnumerateMatches(written))
        {
            plain.Append(written.AsSpan(done..escape.Index));
            plain.Append(MeaningOf(written.AsSpan(escape.Index + 1, escape.Length - 1)));
            done = escape.Index + escape.Length;
        }
        var text = plain.Append(written.AsSpan(done)).ToString();
        return Encoding.UTF8.GetString(Encoding.UTF8.GetBytes(text)) == text
            ? text
            : throw new FormatException("an escape is not Unicode (an unpaired surrogate)");
    }

    /// <param name="escape">What follows the backslash.</param>
    private static char MeaningOf(ReadOnlySpan<char> escape) => escape switch
    {
        "t" => '\t',
        "n" => '\n',
        "r" => '\r',
        "f" => '\f',
        "u" => throw new FormatException("\\u needs four hexadecimal digits; to keep a backslash, double it"),
        ['u', .. var digits] => (char)ushort.Parse(digits, NumberStyles.HexNumber, CultureInfo.InvariantCulture),
        _ => escape[0],
    };

    [GeneratedRegex(@"^(?<key>(?>\\.|[^\\=: \t\f]+)*)[ \t\f]*(?<sign>[=:])?[ \t\f]*")]
    private static partial Regex Name();

    [GeneratedRegex(@"\\(?:u[0-9A-Fa-f]{4}|.)")]
    private static partial Regex Escape();
}
