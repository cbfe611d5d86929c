using System.Buffers;
using System.Globalization;
using System.Text;
using System.Text.Unicode;

namespace OrleansKv.Cli.Shell;

/// <summary>
/// Converts bytes to text and back, or fails: with the framework's replacement character, two different keys could
/// become one.
/// </summary>
internal static class Utf8Text
{
    private static readonly UTF8Encoding Strict = new(false, throwOnInvalidBytes: true);

    /// <exception cref="FormatException">The bytes are not UTF-8; the message says which.</exception>
    public static string Decode(ReadOnlySpan<byte> bytes)
    {
        var text = new char[bytes.Length];
        var status = Utf8.ToUtf16(bytes, text, out var read, out var written, replaceInvalidSequences: false);
        if (status == OperationStatus.Done) return new(text, 0, written);
        throw new FormatException(string.Create(
            CultureInfo.InvariantCulture, $"byte {read + 1} of the line (0x{bytes[read]:X2}) is not UTF-8"));
    }

    /// <param name="what">What the text is, as the subject of the refusal: "The value".</param>
    /// <exception cref="CliException">The text contains an unpaired surrogate.</exception>
    public static byte[] Encode(string text, string what)
    {
        try
        {
            return Strict.GetBytes(text);
        }
        catch (EncoderFallbackException)
        {
            throw CliException.Usage($"{what} is not Unicode: it contains an unpaired surrogate.");
        }
    }
}
