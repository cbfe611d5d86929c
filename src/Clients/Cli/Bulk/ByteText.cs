using System.Text;

namespace OrleansKv.Cli.Bulk;

/// <summary>
/// UTF-8 that is held as one character for each byte. Files are split into fields in this form, so that invalid bytes
/// affect only their own entry.
/// </summary>
internal static class ByteText
{
    public const string Mark = "\u00EF\u00BB\u00BF";

    /// <summary>Removes a leading byte order mark. Concatenated files can have one on any line.</summary>
    public static string WithoutMark(string raw) =>
        raw.StartsWith(Mark, StringComparison.Ordinal) ? raw[Mark.Length..] : raw;

    /// <summary>Decodes text for a message, even if it is invalid.</summary>
    /// <remarks>Text that is longer than any header is cut off, because escaping it multiplies its size.</remarks>
    public static string Show(string raw) =>
        Print.Visible(Encoding.UTF8.GetString(Encoding.Latin1.GetBytes(raw, 0, Math.Min(raw.Length, 64 * 1024))));

    /// <exception cref="FormatException">It is not valid text.</exception>
    public static string Decode(string raw)
    {
        if (!raw.AsSpan().ContainsAnyExceptInRange('\u0001', '\u007F')) return raw;
        var bytes = Encoding.Latin1.GetBytes(raw);
        return UnicodeText.ProblemOf(bytes) is { } problem
            ? throw new FormatException($"the line {problem}")
            : Encoding.UTF8.GetString(bytes);
    }
}
