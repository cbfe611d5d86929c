using System.Text;
using System.Text.Unicode;

namespace OrleansKv.Cli.Bulk;

/// <summary>
/// Decodes the fields of a file that is UTF-8 or Windows-1252, as spreadsheets and Windows editors save it. The first
/// field that is not ASCII decides, and a later one that contradicts it is rejected. The file is split into fields as
/// Latin-1, which keeps every byte.
/// </summary>
/// <param name="isUtf8">
/// Whether the text is known to be UTF-8, because it has a byte order mark or was converted from UTF-16.
/// </param>
internal sealed class TextDecoder(bool isUtf8, ImportNotes notes)
{
    /// <summary>The byte order mark of UTF-8, with one character for each byte.</summary>
    public const string Mark = "\u00EF\u00BB\u00BF";

    private static readonly Encoding Windows1252 = CodePagesEncodingProvider.Instance.GetEncoding(1252)!;

    private bool? _isUtf8 = isUtf8 ? true : null;

    public static StreamReader Open(Stream stream) =>
        new(stream, Encoding.Latin1, detectEncodingFromByteOrderMarks: false, bufferSize: 64 * 1024);

    /// <summary>Removes a leading byte order mark. Concatenated files can have one on any line.</summary>
    public static string WithoutMark(string raw) =>
        raw.StartsWith(Mark, StringComparison.Ordinal) ? raw[Mark.Length..] : raw;

    /// <summary>Decodes text for a message, without affecting the detection of the file's encoding.</summary>
    /// <remarks>Text that is longer than any header is cut off, because escaping it multiplies its size.</remarks>
    public static string Show(string raw)
    {
        var bytes = Encoding.Latin1.GetBytes(raw, 0, Math.Min(raw.Length, 64 * 1024));
        return Print.Visible((Utf8.IsValid(bytes) ? Encoding.UTF8 : Windows1252).GetString(bytes));
    }

    /// <exception cref="FormatException">It is not in the encoding of the file.</exception>
    public string Decode(string raw, long line)
    {
        if (Ascii.IsValid(raw)) return raw;
        var bytes = Encoding.Latin1.GetBytes(raw);
        var isValid = Utf8.IsValid(bytes);
        if (_isUtf8 is null && !isValid)
            notes.Warn(
                $"Line {line:N0} is not UTF-8, so the file is read as Windows-1252. If it has another encoding, "
                + "convert it with iconv and import it again.");
        if ((_isUtf8 ??= isValid) == isValid) return (isValid ? Encoding.UTF8 : Windows1252).GetString(bytes);
        throw new FormatException(
            $"the line is {(isValid ? "UTF-8, but earlier lines are not" : "not UTF-8, but the file is")}: "
            + "save the whole file as UTF-8");
    }
}
