using System.Text;

namespace OrleansKv.Cli.Bulk;

/// <summary>Reads the lines of a settings file as <see cref="ByteText"/>.</summary>
internal sealed class SettingLines(Stream stream)
{
    private readonly ByteLines _lines = new(stream);
    private readonly Stack<string> _unread = [];
    private long _entryLine;
    private long _entryBytes;

    /// <summary>The number of the line that was returned last.</summary>
    public long Number => _lines.Number - _unread.Count;

    /// <returns>The first line of the next entry; null at the end.</returns>
    public async ValueTask<string?> BeginAsync(CancellationToken cancellation)
    {
        (_entryLine, _entryBytes) = (Number + 1, 0);
        return await ContinueAsync(cancellation) is { } line ? ByteText.WithoutMark(line) : null;
    }

    /// <returns>Another line of the same entry; null at the end.</returns>
    public async ValueTask<string?> ContinueAsync(CancellationToken cancellation)
    {
        if (_unread.TryPop(out var again)) return again;
        if (await _lines.NextAsync(cancellation) is not { } line) return null;
        if (line.IsCut) throw new InvalidDataException($"Line {Number:N0} {ByteLines.TooLong()}.");
        if ((_entryBytes += line.Bytes.Length + 1) > ByteLines.MaxBytes)
            throw new InvalidDataException(
                $"The value that begins in line {_entryLine:N0} {ByteLines.TooLong()}. Shorten it, or close it.");
        // Otherwise a file with the line ends of old Macs would be stored as one value.
        if (line.Bytes.Span.TrimEnd((byte)'\r') is var text && text.Contains((byte)'\r'))
            throw new InvalidDataException(
                $"Line {Number:N0} has a carriage return inside: convert the file with tr '\\r' '\\n'.");
        return Encoding.Latin1.GetString(text);
    }

    /// <summary>Pushes back lines that were just read, so that they are returned again.</summary>
    public void Unread(IEnumerable<string> lines)
    {
        foreach (var line in lines.Reverse()) _unread.Push(line);
    }
}
