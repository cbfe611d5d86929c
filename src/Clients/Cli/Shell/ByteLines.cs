namespace OrleansKv.Cli.Shell;

/// <param name="IsCut">The line is too long; the rest of it was skipped.</param>
internal readonly record struct ByteLine(ReadOnlyMemory<byte> Bytes, bool IsCut);

/// <summary>
/// The lines of a stream as bytes, so that a line that is not UTF-8 does not affect others. A line ends with \n or
/// \r\n.
/// </summary>
internal sealed class ByteLines(Stream stream, int maxBytes = ByteLines.MaxBytes)
{
    /// <summary>
    /// The longest line that is kept, in bytes: over twice the longest value with every character escaped like \u0041.
    /// </summary>
    public const int MaxBytes = 16 * 1024 * 1024;

    private byte[] _buffer = new byte[64 * 1024];
    private int _begin;
    private int _end;

    /// <summary>Lines read so far.</summary>
    public long Number { get; private set; }

    /// <summary>
    /// Returns the phrase "is longer than N bytes ..." for errors about input that is too long to read.
    /// </summary>
    public static string TooLong(int maxBytes = MaxBytes) =>
        $"is longer than {maxBytes:N0} bytes, and the limit for a value is {Limits.ValueBytes:N0} bytes";

    /// <summary>The next size of a full buffer: it doubles, but not far beyond the longest text to keep.</summary>
    public static int Grown(int size, int maxBytes) => Math.Clamp(maxBytes, size, 2 * size) + (64 * 1024);

    /// <returns>Null at the end. The bytes are valid until the next call.</returns>
    public async ValueTask<ByteLine?> NextAsync(CancellationToken cancellation)
    {
        var (seen, isCut) = (0, false);
        while (true)
        {
            var at = _buffer.AsSpan(_begin + seen, _end - _begin - seen).IndexOf((byte)'\n');
            if (at >= 0) return Take(seen + at, 1, isCut);
            seen = _end - _begin;
            if (seen > maxBytes) (_end, seen, isCut) = (_begin, 0, true);
            Grow();
            var read = await stream.ReadAsync(_buffer.AsMemory(_end), cancellation);
            _end += read;
            if (read == 0) return _end == _begin && !isCut ? null : Take(_end - _begin, 0, isCut);
        }
    }

    private ByteLine Take(int length, int lineEnd, bool isCut)
    {
        var line = _buffer.AsMemory(_begin, length);
        _begin += length + lineEnd;
        if (line.Span.EndsWith("\r"u8)) line = line[..^1];
        Number++;
        return new(line, isCut || line.Length > maxBytes);
    }

    private void Grow()
    {
        if (_end < _buffer.Length) return;
        if (_begin > 0) _buffer.AsSpan(_begin.._end).CopyTo(_buffer);
        else Array.Resize(ref _buffer, Grown(_buffer.Length, maxBytes));
        (_begin, _end) = (0, _end - _begin);
    }
}
