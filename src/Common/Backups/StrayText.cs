using System.Buffers;
using System.IO.Compression;

namespace OrleansKv.Backups;

/// <summary>
/// Finds console output that ended up in a backup file, before or after the backup itself. That happens when standard
/// error goes to the same file: nohup and wrapper scripts print messages, and so did kv up to 0.3.
/// </summary>
internal static class StrayText
{
    /// <summary>
    /// The most text tolerated before or after a backup. A nohup.out may hold the output of earlier commands.
    /// </summary>
    public const int MaxBytes = 1024 * 1024;

    private const int Piece = 64 * 1024;

    /// <summary>
    /// The control characters that never occur in console messages, and so reveal binary data. Backups and gzip files
    /// begin with some.
    /// </summary>
    private static readonly SearchValues<byte> Binary = SearchValues.Create(
        [.. Enumerable.Range(0, ' ').Where(c => c is not ((>= '\a' and <= '\r') or '\e')).Select(c => (byte)c)]);

    /// <returns>The bytes of text before a header or gzip data; 0 if neither follows.</returns>
    public static int Before(ReadOnlySpan<byte> head)
    {
        if (head.IndexOfAny(Binary) is not (>= 0 and var end)) return 0;
        if (head[end..] is [0x1F, 0x8B, ..]) return end;

        // The version follows the signature. Its first byte may pass for text: 7 is the bell character.
        var start = head[..end].LastIndexOf(BackupHeader.Magic);
        return start >= 0 && end - start <= BackupHeader.Magic.Length + 1 ? start : 0;
    }

    /// <summary>Measures the stray text that follows a backup.</summary>
    /// <param name="file">At the start of the compressed records.</param>
    /// <returns>The bytes of text after them; 0 if they are damaged, or if nothing follows.</returns>
    /// <exception cref="FormatException">Something other than text follows.</exception>
    public static int After(FileStream file, CancellationToken cancellation)
    {
        if (EndOfRecords(file, cancellation) is not { } end) return 0;
        var rest = new byte[Math.Min(file.Length - end, MaxBytes + 1)];
        file.Position = end;
        file.ReadExactly(rest);
        return rest.Length <= MaxBytes && !rest.AsSpan().ContainsAny(Binary)
            ? rest.Length
            : throw new FormatException(
                $"its records end at byte {end:N0} of {file.Length:N0}, and what follows is not a message");
    }

    private static long? EndOfRecords(FileStream file, CancellationToken cancellation)
    {
        using var decoder = new BrotliDecoder();
        var (input, output) = (new byte[Piece], new byte[Piece]);
        for (int read; (read = file.Read(input)) > 0;)
        {
            cancellation.ThrowIfCancellationRequested();
            var rest = input.AsSpan(0, read);
            OperationStatus status;
            do
            {
                status = decoder.Decompress(rest, output, out var used, out _);
                rest = rest[used..];
            }
            while (status == OperationStatus.DestinationTooSmall);
            if (status == OperationStatus.Done) return file.Position - rest.Length;
            if (status == OperationStatus.InvalidData) break;
        }
        return null;
    }
}
