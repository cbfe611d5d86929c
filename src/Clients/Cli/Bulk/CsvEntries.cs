using System.Text;
using CsvHelper;

namespace OrleansKv.Cli.Bulk;

/// <summary>Reads entries from a CSV file whose header has the columns key and value.</summary>
internal sealed class CsvEntries : IEntryReader, IDisposable
{
    private static readonly string[] Known = ["key", "value", "contentType", "expiresAt"];

    /// <summary>
    /// Prefixes of column names that suggest an expiry. Such columns are not imported, because their units are
    /// unknown.
    /// </summary>
    private static readonly string[] Expiries = ["ttl", "expir", "timeToLive", "validUntil"];

    private readonly StreamReader _text;
    private readonly CsvLayout _layout;
    private readonly ImportNotes _notes;
    private readonly BoundedRows _rows;
    private CsvReader _parser;

    /// <summary>The number of lines in the file before the point where the current CSV parser started.</summary>
    private long _linesBefore;

    /// <summary>The column index of each name in <see cref="Known"/>; -1 if the table lacks it.</summary>
    private int[] _columns = [];
    private int[] _ignoredExpiries = [];
    private string[]? _header;
    private long _number;
    private bool _hasBadQuote;
    private bool _followsHeader = true;
    private bool _hasDecoration;

    /// <summary>
    /// The line numbers of a rejected multi-line row, and the next one to report. Each line is reported, because the
    /// row may have swallowed other rows.
    /// </summary>
    private (long First, long Next, long Last) _swallowed = (0, 1, 0);

    public CsvEntries(Stream stream, CsvLayout layout, ImportNotes notes, int longest = ByteLines.MaxBytes)
    {
        _text = new(stream, Encoding.Latin1, detectEncodingFromByteOrderMarks: false, bufferSize: 64 * 1024);
        _layout = layout;
        _notes = notes;
        _rows = new(_text, layout, longest);
        _parser = StartParser();
    }

    public async ValueTask<RawEntry?> NextAsync(CancellationToken cancellation)
    {
        if (_number < _layout.LinesAbove)
            return await _text.ReadLineAsync(cancellation) is null ? null : new(++_number, _number);
        if (_swallowed.Next <= _swallowed.Last)
            return new(++_number, _swallowed.Next++, Problem:
                $"the line is inside a quoted field of the rejected row in line {_swallowed.First:N0}");
        try
        {
            return await ReadAsync(cancellation) is { } row ? EntryOf(row) : null;
        }
        catch (LongRowException e)
        {
            if (_header is null) throw new InvalidDataException($"Line {e.Line:N0} is the header, but {e.Message}.");
            _parser.Dispose();
            _parser = StartParser();
            return new(++_number, e.Line, Problem: e.Message);
        }
    }

    public void Dispose()
    {
        _parser.Dispose();
        _rows.Dispose();
        _text.Dispose();
    }

    private static bool IsEmpty(string cell) => !cell.AsSpan().ContainsAnyExcept(' ', '\t');

    private static string Name(string cell) => ByteText.WithoutMark(cell).Trim(' ', '\t');

    private static string Joined(string name) => string.Concat(name.Split('_', '-', ' '));

    private CsvReader StartParser()
    {
        _linesBefore = _rows.Lines;
        return CsvReader.Create(_rows, new CsvReaderOptions
        {
            Separator = _layout.Separator,
            HasHeader = false,
            SkipEmptyLines = false,
            TrackLineNumbers = true,
            TrimWhitespace = _layout.IsPadded,
            // Above the limit of the rows: the parser keeps UTF-8, in which a byte of the file may take two.
            MaxRecordSize = 3 * ByteLines.MaxBytes,
            // In a row without quoted fields, a quote is an ordinary character, as in JSON or 5".
            OnMalformedRecord = bad => _hasBadQuote = bad.Reason != CsvMalformedReason.StrayQuote
                || HasQuotedField(bad.RawRecord),
        });
    }

    private bool HasQuotedField(ReadOnlySpan<char> row)
    {
        foreach (var field in row.Split(_layout.Separator))
            if (row[field].TrimStart(' ') is ['"', ..])
                return true;
        return false;
    }

    private RawEntry EntryOf(string[] row)
    {
        var entry = new RawEntry(++_number, _linesBefore + _parser.LineNumber);
        if (_header is null) TakeHeader(row);
        else if (_hasBadQuote || !(row.All(IsEmpty) || SkipDecoration(row, entry.Line)))
            entry = Fill(entry, row, _header);
        if (entry.Problem is not null) _swallowed = (entry.Line, entry.Line + 1, LastLineOf(entry));
        return entry;
    }

    /// <returns>True if the row only decorates the table. The first such row is reported.</returns>
    private bool SkipDecoration(string[] row, long line)
    {
        var (key, value) = (row.ElementAtOrDefault(_columns[0]) ?? "", row.ElementAtOrDefault(_columns[1]) ?? "");
        var isDecoration = row is [var only]
            ? TableDecoration.IsRuleOrFooter(only)
            : TableDecoration.IsRule(key, value, _layout.Separator, _followsHeader);
        if (isDecoration && !_hasDecoration)
            _notes.Warn($"The rules and the row count of the table are skipped, beginning with line {line:N0}.");
        _followsHeader = false;
        _hasDecoration |= isDecoration;
        return isDecoration;
    }

    /// <summary>Warns about a key or value that seems to contain the table's layout.</summary>
    private string? WarningOfLayout(string key, string value)
    {
        if (TableDecoration.IsLine(key)) return "The row looks like a rule of the table, but is stored";
        return _layout.Separator == '|' && (IsMarkup(key) || IsMarkup(value))
            ? "Markdown's backticks and asterisks are stored as part of the key or value"
            : null;

        static bool IsMarkup(string cell) => cell is ['`', _, .., '`'] or ['*', '*', not '*', .., '*', '*'];
    }

    /// <summary>Describes text that is in no column, such as the rest of a value with an unquoted separator.</summary>
    private static string? LossOfRow(string[] row, string[] header)
    {
        // Leading columns without a name hold row numbers, as pandas and R write them.
        var columns = header.Zip(row, (name, cell) => (Name: name, Cell: cell)).SkipWhile(column => column.Name == "");
        return columns.Any(column => column.Name == "" && !IsEmpty(column.Cell))
            ? "Text in a column without a name is not imported"
            : null;
    }

    /// <summary>Warns about a row whose text may be stored in the wrong place.</summary>
    private string? WarningOfRow(string[] row)
    {
        if (row.Any(HasRowsInside)) return "A quoted field includes lines that look like rows";
        return HasCell("key") && HasCell("value")
            ? "The row looks like another header, but is stored, and the first header still applies"
            : null;

        bool HasCell(string name) => row.Any(cell => Name(cell).Equals(name, StringComparison.OrdinalIgnoreCase));
    }

    /// <summary>Whether a field may be the result of two stray quotes, which join the rows between them.</summary>
    private bool HasRowsInside(string cell)
    {
        var firstEnd = cell.AsSpan().IndexOfAny('\r', '\n');
        if (firstEnd < 0 || cell[^1] is '\r' or '\n') return false;
        var rest = cell.AsSpan(firstEnd);
        foreach (var line in rest.SplitAny('\r', '\n'))
            if (!rest[line].IsEmpty && !rest[line].Contains(_layout.Separator))
                return false;
        return true;
    }

    private long LastLineOf(RawEntry row) => row.Line + _parser.RawRecord.TrimEnd("\r\n"u8) switch
    {
        var text when text.Contains((byte)'\n') => text.Count((byte)'\n'),
        var text => text.Count((byte)'\r'),
    };

    private async Task<string[]?> ReadAsync(CancellationToken cancellation)
    {
        try
        {
            _hasBadQuote = false;
            if (!await _parser.ReadAsync(cancellation)) return null;
            return [.. Enumerable.Range(0, _parser.FieldCount).Select(field => _parser.GetString(field))];
        }
        catch (CsvFormatException)
        {
            throw new InvalidDataException("The next row has no end: a closing quote may be missing.");
        }
    }

    private void TakeHeader(string[] row)
    {
        string[] given = _header = [.. row.Select(Name)];
        // Accept spellings such as expires_at and Content-Type, unless another column has the exact name.
        var missing = Known.Except(given, StringComparer.OrdinalIgnoreCase).ToHashSet(StringComparer.OrdinalIgnoreCase);
        string[] names = [.. given.Select(name => missing.Contains(Joined(name)) ? Joined(name) : name)];
        var places = names.Index().ToLookup(cell => cell.Item, cell => cell.Index, StringComparer.OrdinalIgnoreCase);
        if (Known.FirstOrDefault(name => places[name].Count() > 1) is { } twice)
            throw new InvalidDataException($"The header has two columns named {twice}: rename one.");
        _columns = [.. Known.Select(name => places[name].FirstOrDefault(-1))];
        if (_columns is [< 0, ..] or [_, < 0, ..])
            throw new InvalidDataException("The header is not valid CSV: check its quotes.");
        var others = names.Except([.. Known, ""], StringComparer.OrdinalIgnoreCase).ToList();
        _ignoredExpiries =
        [
            .. others.Where(name => Expiries.Any(e => Joined(name).StartsWith(e, StringComparison.OrdinalIgnoreCase)))
                .SelectMany(name => places[name]),
        ];
        if (others.Count > 0)
            _notes.Warn($"These columns are not imported: '{ByteText.Show(string.Join("', '", others))}'.");
    }

    private RawEntry Fill(RawEntry entry, string[] row, string[] header)
    {
        try
        {
            if (_hasBadQuote)
                throw new FormatException(
                    "a quoted field is not closed, or has text after its quote (the row ends in line "
                    + $"{LastLineOf(entry):N0}); double the quotes inside a field");
            if (_layout.Separator == '|' && header[0] == "" && !IsEmpty(row[0]) && row.Length < header.Length)
                throw new FormatException("the row does not begin with '|', although the header does");
            entry = entry with { Key = Cell(0) };
            if (row.Select(Name).SequenceEqual(header)) throw new FormatException("the row repeats the header");
            // Text after the bar that closes a row is a comment, unless that bar was escaped and belongs to a cell.
            var hasComment = _layout.Separator == '|' && header is ["", .., ""]
                && !IsEmpty(row.ElementAtOrDefault(header.Length - 1) ?? "");
            if (!row.Skip(header.Length).All(IsEmpty) || (hasComment && row.Any(cell => cell.EndsWith('\\'))))
                throw new FormatException(
                    $"the row has more fields than the header: quote a field that contains {_layout.SeparatorName}");
            if (entry.Key is not { } key || Cell(1) is not { } value)
                throw new FormatException("the row ends before its key or value");
            var warning = WarningOfRow(row) ?? WarningOfLayout(key, value);
            var loss = hasComment ? "Text after the last column is not imported" : LossOfRow(row, header);
            var expiry = Optional(3) is null && _ignoredExpiries.Any(at => at < row.Length && !IsEmpty(row[at]))
                ? "Only a column expiresAt sets an expiry, so the key does not expire"
                : null;
            return entry with
            {
                Text = new(value, Optional(2), Optional(3)) { Warnings = [warning], Losses = [loss, expiry] },
            };
        }
        catch (FormatException e)
        {
            return entry with { Problem = e.Message };
        }

        string? Cell(int known) =>
            _columns[known] is >= 0 and var at && at < row.Length ? ByteText.Decode(row[at]) : null;

        string? Optional(int known) => Cell(known)?.Trim() is { Length: > 0 } text ? text : null;
    }
}
