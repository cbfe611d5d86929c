using System.Buffers;
using System.IO.Compression;
using System.IO.Pipelines;
using System.Text;

namespace OrleansKv.Cli.Bulk;

/// <summary>A file opened for import. Its compression, encoding and format are detected from its first bytes.</summary>
internal sealed class BulkInput(Stream text, IEntryReader entries) : IAsyncDisposable
{
    private const int MarkBytes = 4;

    /// <summary>How many bytes are read ahead before format detection gives up.</summary>
    private const int HeadBytes = 64 * 1024;

    // Without strict validation, a truncated gzip file would look complete.
    static BulkInput() => AppContext.SetSwitch("System.IO.Compression.UseStrictValidation", true);

    public IEntryReader Entries => entries;

    /// <param name="notes">Receives messages for the user about how the file is interpreted.</param>
    /// <exception cref="CliException">It is something that must be converted first; the message says how.</exception>
    public static Task<BulkInput> OpenAsync(
        Stream stream, string? name, ImportNotes notes, CancellationToken cancellation) =>
        DecodeAsync(stream, name, [], notes, cancellation);

    public ValueTask DisposeAsync()
    {
        (entries as IDisposable)?.Dispose();
        return text.DisposeAsync();
    }

    /// <param name="decoders">The shell commands that would turn the file into this stream, for advice.</param>
    private static async Task<BulkInput> DecodeAsync(
        Stream stream, string? name, string[] decoders, ImportNotes notes, CancellationToken cancellation)
    {
        var pipe = PipeReader.Create(stream);
        var read = await pipe.ReadAtLeastAsync(MarkBytes, cancellation);
        var mark = read.Buffer.Slice(0, Math.Min(MarkBytes, read.Buffer.Length)).ToArray();
        pipe.AdvanceTo(read.Buffer.GetPosition(mark is [0xEF, 0xBB, 0xBF, ..] ? 3 : 0));
        if (mark is [0x1F, 0x8B, ..])
            return await DecodeAsync(
                new GZipStream(pipe.AsStream(), CompressionMode.Decompress), name, [.. decoders, "gunzip"], notes,
                cancellation);
        var encoding = EncodingOf(mark);
        if (encoding is not null)
        {
            var utf8 = Encoding.CreateTranscodingStream(pipe.AsStream(), encoding, new UTF8Encoding(false));
            var source = mark switch
            {
                [0, ..] => "utf-16be",
                [< 0xFE, ..] => "utf-16le",
                _ => encoding is UTF32Encoding ? "utf-32" : "utf-16",
            };
            decoders = [.. decoders, $"iconv -f {source} -t utf-8"];
            return await OpenTextAsync(PipeReader.Create(utf8), isUtf8: true, name, decoders, notes, cancellation);
        }
        return await OpenTextAsync(pipe, isUtf8: mark is [0xEF, 0xBB, 0xBF, ..], name, decoders, notes, cancellation);
    }

    /// <summary>
    /// Detects the format and opens its reader. Reads no more than necessary, so that slow input is imported as it
    /// arrives.
    /// </summary>
    private static async Task<BulkInput> OpenTextAsync(
        PipeReader pipe, bool isUtf8, string? name, string[] decoders, ImportNotes notes,
        CancellationToken cancellation)
    {
        while (true)
        {
            var read = await pipe.ReadAsync(cancellation);
            var skipped = read.Buffer.FirstSpan is [0xEF, 0xBB, 0xBF, ..] ? 3 : 0; // that of UTF-16, converted
            var head = read.Buffer.Slice(skipped);
            var format = BulkFormat.Of(
                head.ToArray(), read.IsCompleted, isFull: head.Length >= HeadBytes, name, decoders);
            pipe.AdvanceTo(head.Start, format is null ? head.End : head.Start);
            if (format is null) continue;
            var text = pipe.AsStream();
            return new(text, format.Open(text, new(isUtf8, notes), notes));
        }
    }

    /// <summary>
    /// Detects UTF-16 or UTF-32 by its byte order mark, and UTF-16 also by the zero bytes of leading ASCII characters.
    /// </summary>
    /// <returns>The encoding; null if the file needs no conversion.</returns>
    private static Encoding? EncodingOf(byte[] head) => head switch
    {
        [0xFF, 0xFE, 0, 0] => new UTF32Encoding(bigEndian: false, byteOrderMark: true, throwOnInvalidCharacters: true),
        [0xFF, 0xFE, ..] or [not 0, 0, not 0, 0] => new UnicodeEncoding(false, true, throwOnInvalidBytes: true),
        [0xFE, 0xFF, ..] or [0, not 0, 0, not 0] => new UnicodeEncoding(true, true, throwOnInvalidBytes: true),
        _ => null,
    };
}
