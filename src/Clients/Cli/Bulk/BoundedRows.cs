namespace OrleansKv.Cli.Bulk;

/// <summary>
/// Passes CSV on to its parser, and skips a row that is too long to keep in memory. The parser's own limit would end
/// the import, because it cannot find the next row. It also drops a byte order mark before a row, which is left when a
/// header is put in front of a file. Only asynchronous reads are supported.
/// </summary>
/// <param name="text">The CSV text, positioned at its header, with one character for each byte.</param>
internal sealed class BoundedRows(TextReader text, CsvLayout layout, int maxBytes) : TextReader
{
    /// <summary>
    /// The most fields in a row: four times the columns of a spreadsheet. Even an empty one costs the parser memory.
    /// </summary>
    private const int MaxFields = 65_536;

    private readonly char[] _buffer = new char[64 * 1024];
    private int _begin;
    private int _end;
    private Place _place;
    private char _previous;
    private long _rowBytes;
    private long _rowSeparators;
    private long _rowLine;

    private enum Place
    {
        FieldStart,
        Plain,
        Quoted,
        AfterQuote,
    }

    /// <summary>The number of complete lines read from the file so far.</summary>
    public long Lines { get; private set; } = layout.LinesAbove;

    private bool IsRowTooLong => _rowBytes > maxBytes || (_rowBytes > 0 && _rowSeparators >= MaxFields);

    private bool MayBeAtMark => _rowBytes == 0 && _buffer[_begin] == ByteText.Mark[0];

    /// <exception cref="LongRowException">
    /// The current row is too long, and its rest was skipped. The next read starts at the next row.
    /// </exception>
    public override async ValueTask<int> ReadAsync(Memory<char> buffer, CancellationToken cancellationToken = default)
    {
        if (IsRowTooLong) throw await SkipRowAsync(cancellationToken);
        while (await IsAtMarkAsync(cancellationToken)) _begin += ByteText.Mark.Length;
        if (!await HasMoreAsync(cancellationToken)) return 0;
        var first = _begin;
        var end = Math.Min(_end, first + buffer.Length);
        while (_begin < end && !IsRowTooLong && (_begin == first || !MayBeAtMark)) Advance();
        _buffer.AsMemory(first.._begin).CopyTo(buffer);
        return _begin - first;
    }

    /// <summary>Whether a row is about to begin with a byte order mark, which may arrive in pieces.</summary>
    private async ValueTask<bool> IsAtMarkAsync(CancellationToken cancellation)
    {
        if (!await HasMoreAsync(cancellation) || !MayBeAtMark) return false;
        while (_end - _begin < ByteText.Mark.Length)
        {
            _buffer.AsSpan(_begin.._end).CopyTo(_buffer);
            _end -= _begin;
            _begin = 0;
            var read = await text.ReadAsync(_buffer.AsMemory(_end), cancellation);
            if (read == 0) return false;
            _end += read;
        }
        return _buffer.AsSpan(_begin).StartsWith(ByteText.Mark);
    }

    private async ValueTask<LongRowException> SkipRowAsync(CancellationToken cancellation)
    {
        var problem = _rowBytes > maxBytes ? ByteLines.TooLong(maxBytes) : $"has more than {MaxFields:N0} fields";
        while (_rowBytes > 0 && await HasMoreAsync(cancellation))
            while (_rowBytes > 0 && _begin < _end)
                Advance();
        var firstLine = _rowLine;
        var lastLine = _rowBytes > 0 ? Lines + 1 : Lines;
        _rowBytes = 0;
        if (_previous == '\r' && await HasMoreAsync(cancellation) && _buffer[_begin] == '\n') Advance();
        var extent = _place == Place.Quoted ? "; its quote is never closed, so the rest of the file was not imported"
            : lastLine > firstLine ? $"; the row ends in line {lastLine:N0}"
            : "";
        return new(firstLine, $"the row {problem}{extent}");
    }

    private void Advance()
    {
        var next = _buffer[_begin++];
        if (_rowBytes++ == 0) (_rowLine, _rowSeparators) = (Lines + 1, 0);
        if (next == layout.Separator && _place != Place.Quoted) _rowSeparators++;
        if (next == '\r' || (next == '\n' && _previous != '\r')) Lines++;
        if (next is '\r' or '\n' && _place != Place.Quoted) _rowBytes = 0;
        _previous = next;
        _place = (_place, next) switch
        {
            (Place.Quoted, '"') => Place.AfterQuote,
            (Place.Quoted, _) or (Place.FieldStart or Place.AfterQuote, '"') => Place.Quoted,
            _ when _rowBytes == 0 || next == layout.Separator => Place.FieldStart,
            (Place.FieldStart, ' ' or '\t') when layout.IsPadded => Place.FieldStart,
            _ => Place.Plain,
        };
    }

    private async ValueTask<bool> HasMoreAsync(CancellationToken cancellation)
    {
        if (_begin == _end) (_begin, _end) = (0, await text.ReadAsync(_buffer, cancellation));
        return _begin < _end;
    }
}

internal sealed class LongRowException(long line, string message) : Exception(message)
{
    /// <summary>The line where the row begins.</summary>
    public long Line => line;
}
