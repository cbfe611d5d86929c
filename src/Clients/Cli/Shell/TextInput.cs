using System.Buffers;
using System.IO.Pipelines;
using System.Text;

namespace OrleansKv.Cli.Shell;

/// <summary>Standard input as lines of text in UTF-8 or UTF-16, each validated separately.</summary>
internal sealed class TextInput(Stream stream) : TextReader
{
    /// <summary>A noncharacter that stands for invalid UTF-16, so that only its own line is rejected.</summary>
    private const char Invalid = '\uFFFF';

    private ByteLines? _lines;
    private bool _isUtf16;

    /// <exception cref="CliException">The line is not Unicode or too long; the next one can be read.</exception>
    public override string? ReadLine()
    {
#pragma warning disable RS0030 // a TextReader is synchronous
        return NextAsync().GetAwaiter().GetResult();
#pragma warning restore RS0030
    }

    private async Task<string?> NextAsync()
    {
        _lines ??= new(await AsUtf8Async());
        if (await _lines.NextAsync(CancellationToken.None) is not { } line) return null;
        if (line.IsCut)
            throw CliException.InLine(_lines.Number, $"Line {_lines.Number} of standard input {ByteLines.TooLong()}.");
        // A comment is never executed, so its encoding does not matter.
        if (line.Bytes.Span.TrimStart(" \t"u8) is [(byte)'#', ..]) return Encoding.UTF8.GetString(line.Bytes.Span);
        var rejected = $"Line {_lines.Number} of standard input was not executed";
        try
        {
            var text = Utf8Text.Decode(line.Bytes.Span).TrimStart('\uFEFF'); // of a file that was appended
            return _isUtf16 && text.Contains(Invalid)
                ? throw CliException.InLine(_lines.Number, $"{rejected}: it is not valid UTF-16.")
                : text;
        }
        catch (FormatException e)
        {
            throw CliException.InLine(_lines.Number, $"{rejected}: {e.Message}. Store a binary value with @file.");
        }
    }

    /// <summary>
    /// Returns the input as UTF-8. UTF-16 is converted, and is recognized by its byte order mark or by the zero byte of
    /// a leading ASCII character.
    /// </summary>
    private async Task<Stream> AsUtf8Async()
    {
        var reader = PipeReader.Create(stream);
        var read = await reader.ReadAsync();
        // Detection needs two bytes, but do not wait for the second if the user has only pressed Enter.
        if (read is { IsCompleted: false, Buffer: { Length: 1, FirstSpan: [not (byte)'\n'] } })
        {
            reader.AdvanceTo(read.Buffer.Start, read.Buffer.End);
            read = await reader.ReadAsync();
        }
        var name = read.Buffer.Slice(0, Math.Min(2, read.Buffer.Length)).ToArray() switch
        {
            [0xFF, 0xFE] or [not 0, 0] => "utf-16le",
            [0xFE, 0xFF] or [0, not 0] => "utf-16be",
            _ => null,
        };
        reader.AdvanceTo(read.Buffer.Start);
        if (name is null) return reader.AsStream();
        _isUtf16 = true;
        var utf16 = Encoding.GetEncoding(
            name, EncoderFallback.ExceptionFallback, new DecoderReplacementFallback($"{Invalid}"));
        return Encoding.CreateTranscodingStream(reader.AsStream(), utf16, Encoding.UTF8);
    }
}
