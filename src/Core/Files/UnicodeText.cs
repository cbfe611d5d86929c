using System.Buffers;
using System.IO.Pipelines;
using System.Text;
using System.Text.Unicode;

namespace OrleansKv;

/// <summary>
/// Reads the text that users supply, which is UTF-8 unless a byte order mark names UTF-16 or UTF-32. Invalid bytes are
/// an error. <see cref="StreamReader"/> replaces them after a mark, which could make two different keys equal.
/// </summary>
internal static class UnicodeText
{
    private const int LongestMarkBytes = 4;

    /// <summary>
    /// Stands for invalid UTF-16 or UTF-32 in converted text, so that <see cref="ProblemOf"/> rejects only that line.
    /// U+FFFF is reserved for such internal use.
    /// </summary>
    private const string Invalid = "\uFFFF?\uFFFF?";

    private static readonly byte[] InvalidBytes = Encoding.UTF8.GetBytes(Invalid);

    /// <summary>UTF-32 comes first, because its little-endian mark begins with that of UTF-16.</summary>
    private static readonly Encoding[] Wide =
    [
        .. new[] { "utf-32", "utf-32BE", "utf-16", "utf-16BE" }.Select(name =>
            Encoding.GetEncoding(name, EncoderFallback.ExceptionFallback, new DecoderReplacementFallback(Invalid))),
    ];

    /// <inheritdoc cref="Decode"/>
    public static string ReadFile(string path) => Decode(File.ReadAllBytes(path));

    /// <returns>The text, without its byte order mark.</returns>
    /// <exception cref="FormatException">It is invalid. The message is a phrase with the line and a remedy.</exception>
    public static string Decode(ReadOnlySpan<byte> bytes)
    {
        var utf8 = WideEncodingOf(bytes) is { } wide ? Encoding.UTF8.GetBytes(wide.GetString(bytes)) : bytes;
        var number = 0;
        foreach (var line in utf8.Split((byte)'\n'))
        {
            number++;
            if (ProblemOf(utf8[line]) is { } problem) throw new FormatException($"line {number} {problem}");
        }
        return Encoding.UTF8.GetString(utf8).TrimStart('\uFEFF');
    }

    /// <summary>
    /// Converts a stream of any length to UTF-8 without a byte order mark. The caller checks each line or entry with
    /// <see cref="ProblemOf"/>.
    /// </summary>
    public static async Task<PipeReader> AsUtf8Async(PipeReader input, CancellationToken cancellation)
    {
        var read = await input.ReadAsync(cancellation);
        // Wait for more only if this may be a mark: a user may have typed just one short line.
        if (read.Buffer.FirstSpan is [0 or >= 0xEF, ..])
        {
            input.AdvanceTo(read.Buffer.Start);
            read = await input.ReadAtLeastAsync(LongestMarkBytes, cancellation);
        }
        var head = read.Buffer.Slice(0, Math.Min(LongestMarkBytes, read.Buffer.Length)).ToArray();
        var wide = WideEncodingOf(head);
        var mark = (wide ?? Encoding.UTF8).Preamble;
        input.AdvanceTo(read.Buffer.GetPosition(head.AsSpan().StartsWith(mark) ? mark.Length : 0));
        return wide is null
            ? input
            : PipeReader.Create(Encoding.CreateTranscodingStream(input.AsStream(), wide, Encoding.UTF8));
    }

    /// <returns>What is wrong and how to fix it, to follow a subject such as "line 3"; null for valid text.</returns>
    public static string? ProblemOf(ReadOnlySpan<byte> utf8)
    {
        if (utf8.Contains((byte)0))
            return "has zero bytes. If the file is UTF-16 without a byte order mark, convert it with "
                + "'iconv -f utf-16le -t utf-8' (or utf-16be); if they are padding, remove them with tr -d '\\000'";
        if (!Utf8.IsValid(utf8))
            return "is not UTF-8. Spreadsheets and Windows editors often save Windows-1252: save the file as UTF-8 "
                + "(in Excel, as 'CSV UTF-8'), or convert it with 'iconv -f windows-1252 -t utf-8'";
        return utf8.IndexOf(InvalidBytes) >= 0
            ? "is not valid in the encoding that the byte order mark names: correct it, and save the file as UTF-8"
            : null;
    }

    /// <returns>The UTF-16 or UTF-32 whose byte order mark begins the text; null if there is none.</returns>
    public static Encoding? WideEncodingOf(ReadOnlySpan<byte> text)
    {
        foreach (var encoding in Wide)
            if (text.StartsWith(encoding.Preamble))
                return encoding;
        return null;
    }
}
