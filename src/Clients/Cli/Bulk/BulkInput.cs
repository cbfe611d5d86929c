using System.Buffers;
using System.IO.Compression;
using System.IO.Pipelines;
using System.Text;
using System.Text.RegularExpressions;

namespace OrleansKv.Cli.Bulk;

/// <summary>
/// A file opened for import. A file in the wrong format is refused here with one message, instead of line by line.
/// </summary>
internal sealed partial class BulkInput(Stream text, IEntryReader entries) : IAsyncDisposable
{
    /// <summary>The most bytes that are read ahead to find the first entry or the header.</summary>
    private const int HeadBytes = 64 * 1024;

    /// <summary>A file with a zero in this many first bytes is not text. A later zero fails only its entry.</summary>
    private const int BinaryBytes = 1024;

    // Without strict validation, a truncated gzip file would look complete.
    static BulkInput() => AppContext.SetSwitch("System.IO.Compression.UseStrictValidation", true);

    public IEntryReader Entries => entries;

    /// <summary>Reads no more than necessary, so that slow input is imported as it arrives.</summary>
    /// <param name="notes">Receives messages for the user about how the file is interpreted.</param>
    /// <exception cref="CliException">The file is empty, or does not have this format.</exception>
    public static async Task<BulkInput> OpenAsync(
        Stream stream, BulkFormat format, ImportNotes notes, CancellationToken cancellation)
    {
        var pipe = await UnicodeText.AsUtf8Async(await UnpackAsync(stream, cancellation), cancellation);
        var text = pipe.AsStream();
        var read = await pipe.ReadAtLeastAsync(4, cancellation); // enough for the first zero of unmarked UTF-16
        while (true)
        {
            var head = Encoding.Latin1.GetString(read.Buffer);
            var entries = Open(text, format, head, isLast: read.IsCompleted || head.Length >= HeadBytes, notes);
            pipe.AdvanceTo(read.Buffer.Start, entries is null ? read.Buffer.End : read.Buffer.Start);
            if (entries is not null) return new(text, entries);
            read = await pipe.ReadAsync(cancellation);
        }
    }

    public ValueTask DisposeAsync()
    {
        (entries as IDisposable)?.Dispose();
        return text.DisposeAsync();
    }

    private static async Task<PipeReader> UnpackAsync(Stream stream, CancellationToken cancellation)
    {
        var pipe = PipeReader.Create(stream);
        var read = await pipe.ReadAtLeastAsync(2, cancellation);
        var isGzip = read.Buffer.Slice(0, Math.Min(2, read.Buffer.Length)).ToArray() is [0x1F, 0x8B];
        pipe.AdvanceTo(read.Buffer.Start);
        return isGzip ? PipeReader.Create(new GZipStream(pipe.AsStream(), CompressionMode.Decompress)) : pipe;
    }

    /// <param name="head">The first bytes, as <see cref="ByteText"/>.</param>
    /// <param name="isLast">Whether the head cannot grow any further.</param>
    /// <returns>Null if a longer head is needed.</returns>
    private static IEntryReader? Open(Stream text, BulkFormat format, string head, bool isLast, ImportNotes notes)
    {
        if (head.Length < HeadBytes && !head.AsSpan().ContainsAnyExcept(" \t\r\n"))
            return isLast ? throw CliException.Usage("The input is empty: check the command that produced it.") : null;
        CheckIsText(head);
        // 'kv export' writes JSON whatever the file is called.
        if (head.StartsWith("{\"key\":", StringComparison.Ordinal)) format = BulkFormat.Json;
        switch (format)
        {
            case BulkFormat.Env:
                notes.Inform("Reading it as a .env file.");
                return new EnvEntries(text);
            case BulkFormat.Properties:
                notes.Inform("Reading it as a .properties file.");
                return new PropertiesEntries(text);
            case BulkFormat.Csv:
                return CsvLayout.Find(head, isLast, notes) is { } layout ? new CsvEntries(text, layout, notes) : null;
            default:
                if (JsonLine().IsMatch(head)) return new DumpEntries(new(text), notes);
                return isLast ? throw CliException.Usage($"The input is not JSON. {BulkFormats.Advice}") : null;
        }
    }

    private static void CheckIsText(string head)
    {
        if (head.StartsWith("OKVBAK", StringComparison.Ordinal)
            || head.Contains("\nOKVBAK\r\n", StringComparison.Ordinal))
            throw CliException.Usage("The file is a backup: 'kv restore' reads it.");
        var zero = head.IndexOf('\0', 0, Math.Min(head.Length, BinaryBytes));
        if (zero >= 0)
            throw CliException.Usage(
                $"Line {head.AsSpan(0, zero).Count('\n') + 1} {UnicodeText.ProblemOf([0])}. Unpack an archive first, "
                + "and save a spreadsheet as CSV; for a database or its snapshot, see docs/cli.md#other-files.");
    }

    /// <summary>
    /// Matches a line that begins an object or an array, but not "[section]". Messages may precede it in a redirected
    /// export.
    /// </summary>
    [GeneratedRegex($$"""(^|\n)({{ByteText.Mark}})?[ \t\r]*(\{|\[\s*[]{["\d])""", RegexOptions.ExplicitCapture)]
    private static partial Regex JsonLine();
}
