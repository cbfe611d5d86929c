using System.Net.Http.Headers;
using System.Text;
using System.Text.Json;
using System.Text.Unicode;

namespace OrleansKv.Client;

/// <summary>Reads a value that was saved by an editor as text or JSON.</summary>
internal static class SavedText
{
    /// <summary>JSON as in appsettings.json: with comments and trailing commas.</summary>
    public static readonly JsonDocumentOptions Json =
        ValueJson.Deep with { CommentHandling = JsonCommentHandling.Skip, AllowTrailingCommas = true };

    /// <summary>
    /// Decodes by the byte order mark, else as UTF-8, else by the charset of the media type. UTF-8 comes before an
    /// 8-bit charset because some clients declare ISO-8859-1 whatever they send.
    /// </summary>
    /// <inheritdoc cref="UnicodeText.Decode"/>
    public static string Decode(ReadOnlySpan<byte> bytes, string mediaType)
    {
        try
        {
            if (UnicodeText.WideEncodingOf(bytes) is null && Declared(mediaType, bytes) is { } charset
                && (charset is UnicodeEncoding or UTF32Encoding || !Utf8.IsValid(bytes)))
                return charset.GetString(bytes);
        }
        catch (Exception e) when (e is ArgumentException or NotSupportedException)
        {
            // The charset is unknown, or the bytes are not valid in it.
        }
        return UnicodeText.Decode(bytes);
    }

    private static Encoding? Declared(string mediaType, ReadOnlySpan<byte> bytes)
    {
        if (mediaType == Value.PlainText || !MediaTypeHeaderValue.TryParse(mediaType, out var type)
            || type.CharSet?.Trim('"') is not { } name) return null;
        // This name leaves the byte order open: .NET sends little-endian text under it, and RFC 2781 says big-endian.
        if (name.Equals("utf-16", StringComparison.OrdinalIgnoreCase) && bytes is [0, not 0, 0, not 0, ..])
            name = "utf-16BE";
        var (writing, reading) = (EncoderFallback.ExceptionFallback, DecoderFallback.ExceptionFallback);
        return CodePagesEncodingProvider.Instance.GetEncoding(name, writing, reading)
            ?? Encoding.GetEncoding(name, writing, reading);
    }
}
