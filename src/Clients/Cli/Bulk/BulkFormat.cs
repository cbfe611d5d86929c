using System.Text;
using System.Text.Json;
using System.Text.RegularExpressions;

namespace OrleansKv.Cli.Bulk;

/// <summary>
/// The format of a file to import. It is detected from the content if possible, since standard input has no name.
/// </summary>
internal abstract partial record BulkFormat
{
    private const string Formats =
        "'kv import' reads JSON lines as 'kv export' writes them, CSV with a header that has the columns key and "
        + "value, .env and .properties files, 'etcdctl get \"\" --prefix -w json' and 'consul kv export'. "
        + "'kv set KEY @FILE' stores a whole file as one value.";

    private const string Yaml =
        "YAML, which 'kv import' does not read. 'kv set KEY @FILE' stores it as one value. To store each setting as "
        + "a key, convert the file to JSON, for example with yq, and import the result.";

    /// <summary>
    /// The top-level property names that suggest a JSON object is meant as an entry or as another store's dump.
    /// </summary>
    private static readonly string[] EntryMembers = ["key", "Key", "keys", "kvs", "header", "value", "base64"];

    public abstract IEntryReader Open(Stream text, TextDecoder decoder, ImportNotes notes);

    /// <summary>Detects the format of a file from its beginning.</summary>
    /// <param name="head">The first bytes, without a byte order mark.</param>
    /// <param name="isWhole">Whether these bytes are the entire file.</param>
    /// <param name="isFull">Whether the read-ahead limit is reached, so that the format must be decided now.</param>
    /// <param name="name">The name of the file: nothing else tells .properties from .env.</param>
    /// <param name="decoders">The shell commands that would turn the file into these bytes, for advice.</param>
    /// <returns>The format; null if more bytes are needed to decide.</returns>
    /// <exception cref="CliException">It cannot be imported; the message says what it is, and what helps.</exception>
    public static BulkFormat? Of(ReadOnlySpan<byte> head, bool isWhole, bool isFull, string? name, string[] decoders)
    {
        if (isWhole && !head.ContainsAnyExcept(" \t\r\n"u8))
            throw CliException.Usage("The input is empty: check the command that produced it.");
        if (ForeignFiles.Describe(head, "import") is { } what) throw Refused(what);
        if (head.StartsWith("OKVBAK"u8) || head.IndexOf("\nOKVBAK\r\n"u8) > 0)
            throw Refused("a backup: 'kv restore' reads it.");
        var text = Encoding.Latin1.GetString(head);
        if (JsonStart().IsMatch(text)) return OfJson(head, isWhole, isFull, decoders);
        if (PropertiesName().IsMatch(name ?? "") && !text.StartsWith('<')) return new Properties();
        var lines = text.Split(["\r\n", "\n", "\r"], StringSplitOptions.None);
        return OfLines(isWhole || isFull ? lines : lines[..^1], isLast: isWhole || isFull, name);
    }

    /// <summary>
    /// Checks that JSON input consists of entries; returns null if more bytes are needed. An ordinary JSON document is
    /// refused here with advice, instead of being rejected later as a bad line.
    /// </summary>
    private static Json? OfJson(ReadOnlySpan<byte> head, bool isWhole, bool isFull, string[] decoders)
    {
        var lenient = new JsonReaderOptions { CommentHandling = JsonCommentHandling.Skip, AllowTrailingCommas = true };
        var reader = new Utf8JsonReader(head, isWhole, new(lenient));
        var names = new List<string>();
        try
        {
            while (reader.Read())
            {
                if (reader is { TokenType: JsonTokenType.StartArray, CurrentDepth: 0 }) return new();
                if (reader is not { TokenType: JsonTokenType.PropertyName, CurrentDepth: 1 }) continue;
                names.Add(Encoding.Latin1.GetString(reader.ValueSpan));
                if (EntryMembers.Contains(names[^1])) return new();
            }
        }
        catch (JsonException)
        {
            return new(); // a second value or a damaged one: each is judged by itself
        }
        if (!isWhole && !isFull) return null;
        throw Refused(names is ["action", "node"]
            ? DocumentAdvice.OfEtcdV2(decoders)
            : DocumentAdvice.OfSettings(head, isWhole, decoders));
    }

    /// <summary>
    /// Detects the format from the first recognizable line, since a title or a message may precede it. Returns null if
    /// more lines are needed.
    /// </summary>
    private static BulkFormat? OfLines(string[] lines, bool isLast, string? name)
    {
        var (separator, others, assignments) = (default(char?), new List<string>(), 0);
        foreach (var (index, line) in lines.Index())
        {
            if (EnvEntries.IsBlankOrComment(line) && line is not ['#', ',' or ';' or '\t', ..]) continue;
            if (index == 0 && Separator().Match(line) is { Success: true } declared)
                separator = declared.Groups[1].Value[0];
            else if (EnvEntries.IsAssignment(line) && others.Count == 0 && separator is null) return new Env();
            else if (JsonEntry().IsMatch(line) && assignments == 0) return new Json();
            else if (CsvLayout.Of(line, index, separator) is { } layout)
                return new Csv(layout, others.Count, lines[..index].Count(above => HasFields(above, layout)));
            else if (EnvEntries.IsAssignment(line)) assignments++;
            else others.Add(line);
        }
        if (!isLast) return null;
        if (others.Count == 0 && assignments == 0 && separator is null)
            return lines.All(string.IsNullOrWhiteSpace) ? new Json() : new Env();
        if (IsYaml(lines, name)) throw Refused(Yaml);
        if (assignments > others.Count && !others.Any(line => line.StartsWith('['))) return new Env();
        throw Refused(others switch
        {
            [var first, ..] when Command().IsMatch(first) => "a script of commands: 'kv < FILE' runs it.",
            [['[', ..] or ['<', ..] or "---", ..] => $"a settings file or another document. {Formats}",
            [var first, ..] when first.AsSpan().IndexOfAny(",;\t|") is >= 0 and var at && !first.Contains('\0') =>
                "a table without the columns key and value: add a header, or rename the columns in it, as in "
                + (first[at] == '\t' ? "'key' and 'value' with a tab between them" : $"'key{first[at]}value'")
                + $". Its first line begins '{TextDecoder.Show(first[..Math.Min(first.Length, 60)])}'.",
            _ => $"not in a known format. {Formats}",
        });
    }

    /// <summary>Whether a line above the header could be a row, as in a file that was sorted with its header.</summary>
    private static bool HasFields(string line, CsvLayout layout) => !EnvEntries.IsBlankOrComment(line)
        && line.Split(layout.Separator).Count(cell => cell.Trim(' ', '\t', '"') != "") > 1;

    /// <summary>
    /// Judges by the lines that are not indented, because the others may be any text inside a value, even A=1.
    /// </summary>
    private static bool IsYaml(string[] lines, string? name)
    {
        string[] outer = [.. lines.Where(line => line is [> ' ' and not '#', ..])];
        return !outer.Any(EnvEntries.IsAssignment)
            && (YamlName().IsMatch(name ?? "")
                || (outer is [[not ('[' or '<'), ..], ..] && outer.Count(YamlText.IsYaml) * 2 > outer.Length));
    }

    private static CliException Refused(string what) => CliException.Usage($"The file is {what}");

    /// <summary>
    /// Matches the start of JSON text: an object, an array or a comment, but not "[section]" or a title such as
    /// "[Draft]".
    /// </summary>
    [GeneratedRegex(@"\A[ \t\r\n]*(\{|/[/*]|\[[ \t\r\n]*[]{[""\d])", RegexOptions.ExplicitCapture)]
    private static partial Regex JsonStart();

    [GeneratedRegex(@"^[ \t]*([[{][ \t]*$|\[?[ \t]*\{.*""[Kk]ey""[ \t]*:)", RegexOptions.ExplicitCapture)]
    private static partial Regex JsonEntry();

    [GeneratedRegex("^\"?sep=([,;|:\t])\"?[,;\t]*$")]
    private static partial Regex Separator();

    [GeneratedRegex(@"^(SET|MSET) [^ =]+ ", RegexOptions.IgnoreCase | RegexOptions.ExplicitCapture)]
    private static partial Regex Command();

    [GeneratedRegex(@"\.properties(\.gz)?$", RegexOptions.IgnoreCase | RegexOptions.ExplicitCapture)]
    private static partial Regex PropertiesName();

    [GeneratedRegex(@"\.ya?ml(\.gz)?$", RegexOptions.IgnoreCase | RegexOptions.ExplicitCapture)]
    private static partial Regex YamlName();

    private sealed record Json : BulkFormat
    {
        public override IEntryReader Open(Stream text, TextDecoder decoder, ImportNotes notes) =>
            new DumpEntries(new(text), notes);
    }

    private sealed record Properties : BulkFormat
    {
        public override IEntryReader Open(Stream text, TextDecoder decoder, ImportNotes notes)
        {
            notes.Inform("Reading it as a .properties file.");
            return new PropertiesEntries(text, decoder);
        }
    }

    private sealed record Env : BulkFormat
    {
        public override IEntryReader Open(Stream text, TextDecoder decoder, ImportNotes notes)
        {
            notes.Inform("Reading it as a .env file.");
            return new EnvEntries(text, decoder);
        }
    }

    /// <param name="Titles">The number of lines of unrecognized text, such as titles, above the header.</param>
    /// <param name="RowsAbove">The number of lines above the header that could be rows.</param>
    private sealed record Csv(CsvLayout Layout, int Titles, int RowsAbove) : BulkFormat
    {
        public override IEntryReader Open(Stream text, TextDecoder decoder, ImportNotes notes)
        {
            notes.Inform(
                $"Reading it as CSV, separated by {Layout.SeparatorName}"
                + (Layout.IsPadded ? ", without the spaces around fields" : "")
                + (Titles > 0 ? $", from the header in line {Layout.LinesAbove + 1:N0} on." : "."));
            if (RowsAbove > 0)
                notes.ReportLoss(
                    $"The header has {Print.Count(RowsAbove, "line")} with fields above it. Lines above the header "
                    + "are not imported; if they are rows, move the header to the top.");
            return new CsvEntries(text, Layout, decoder, notes);
        }
    }
}
