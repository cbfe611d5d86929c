using System.Buffers;
using System.Net.Http.Headers;
using System.Text;
using System.Text.Json;
using System.Text.Unicode;

namespace OrleansKv.Client;

/// <summary>Reads text and JSON in the encodings and dialects that editors and shells commonly use.</summary>
internal static class SavedText
{
    /// <summary>JSON as in appsettings.json: with comments and trailing commas.</summary>
    public static readonly JsonDocumentOptions Json =
        ValueJson.Deep with { CommentHandling = JsonCommentHandling.Skip, AllowTrailingCommas = true };

    /// <summary>
    /// Decodes by the byte order mark, else as UTF-8, else by the charset of the media type. UTF-8 comes before the
    /// charset because some clients declare ISO-8859-1 whatever they send.
    /// </summary>
    /// <returns>The text without the mark; null if the bytes are not valid in their encoding.</returns>
    public static string? Decode(ReadOnlySpan<byte> bytes, string mediaType)
    {
        var declared = Declared(mediaType);
        var encoding = bytes switch
        {
            [0xff, 0xfe, 0, 0, ..] => Strict("utf-32"),
            [0, 0, 0xfe, 0xff, ..] => Strict("utf-32BE"),
            [0xff, 0xfe, ..] or [not 0, 0, not 0, 0, ..] => Strict("utf-16"),
            [0xfe, 0xff, ..] or [0, not 0, 0, not 0, ..] => Strict("utf-16BE"),
            _ when declared is UnicodeEncoding or UTF32Encoding => declared,
            _ => Utf8.IsValid(bytes) ? Encoding.UTF8 : declared,
        };
        try
        {
            return encoding?.GetString(bytes).TrimStart('\ufeff');
        }
        catch (DecoderFallbackException)
        {
            return null;
        }
    }

    /// <summary>
    /// Decodes as UTF-8, and each byte that is not valid there as Windows-1252, which includes Latin-1. So a file that
    /// two editors have worked on keeps the characters of both.
    /// </summary>
    /// <returns>Null for what is not text: it has control characters, or is damaged UTF-16.</returns>
    public static string? Guess(ReadOnlySpan<byte> bytes)
    {
        if (bytes is [0xff, 0xfe, ..] or [0xfe, 0xff, ..] || bytes.ContainsAnyInRange((byte)0, (byte)8)) return null;
        var (text, western) = (new StringBuilder(), CodePagesEncodingProvider.Instance.GetEncoding(1252)!);
        for (int length; !bytes.IsEmpty; bytes = bytes[length..])
            text.Append(Rune.DecodeFromUtf8(bytes, out var rune, out length) == OperationStatus.Done
                ? rune.ToString()
                : western.GetString(bytes[..length]));
        return text.ToString().TrimStart('\ufeff');
    }

    private static Encoding? Declared(string mediaType) =>
        mediaType != Value.PlainText && MediaTypeHeaderValue.TryParse(mediaType, out var type)
        && type.CharSet is { } name
            ? Strict(name.Trim('"'))
            : null;

    /// <returns>An encoding that throws on invalid bytes, or null if the name is unknown.</returns>
    private static Encoding? Strict(string name)
    {
        var (writing, reading) = (EncoderFallback.ExceptionFallback, DecoderFallback.ExceptionFallback);
        try
        {
            return CodePagesEncodingProvider.Instance.GetEncoding(name, writing, reading)
                ?? Encoding.GetEncoding(name, writing, reading);
        }
        catch (Exception e) when (e is ArgumentException or NotSupportedException)
        {
            return null;
        }
    }
}
