using System.Text;
using System.Text.Json;
using System.Text.Unicode;
using Microsoft.Net.Http.Headers;

namespace OrleansKv.Api.Http;

/// <summary>Validates the Content-Type of a request body, and chooses the one to send with a stored value.</summary>
internal static class MediaTypes
{
    /// <summary>
    /// Validates a Content-Type, and returns the media type under which the body is stored. <see cref="Value.Json"/>
    /// means that the body is a JSON object that wraps the value; <see cref="JsonCharset"/> checks its charset.
    /// </summary>
    public static Parsed<string> OfBody(string? header)
    {
        if (string.IsNullOrEmpty(header)) return Value.Binary;
        if (header is Value.Json or Value.Binary or Value.PlainText) return header;
        var isType = MediaTypeHeaderValue.TryParse(header, out var type) && FitsHeader(header);
        if (!isType || type!.MatchesAllSubTypes)
            return Problems.BadRequest("The Content-Type is not valid: use a media type such as text/plain.");
        if (header.Length > Limits.ContentTypeBytes)
            return Problems.BadRequest($"The Content-Type is longer than {Limits.ContentTypeBytes} bytes.");
        return type.MediaType.Equals(Value.Json, StringComparison.OrdinalIgnoreCase) ? Value.Json : header;
    }

    /// <summary>
    /// Returns the Content-Type to send for a stored value. A type that is not valid in a header, as another interface
    /// may have stored, is sent as binary.
    /// </summary>
    public static string ForHeader(string stored) =>
        stored.Length > 0 && FitsHeader(stored) ? stored : Value.Binary;

    private static bool FitsHeader(string text) => !text.AsSpan().ContainsAnyExceptInRange(' ', '~');
}

/// <summary>Checks the charset that a client declares for a JSON body, which must be UTF-8.</summary>
internal static class JsonCharset
{
    /// <summary>The ASCII characters that JSON may contain.</summary>
    private static readonly byte[] Sample =
        [.. "\t\n\r"u8, .. Enumerable.Range(' ', '~' - ' ' + 1).Select(character => (byte)character)];

    /// <returns>Why the body cannot be read as UTF-8; null if it can.</returns>
    public static Problem? ProblemOf(string? contentType, ReadOnlySpan<byte> body)
    {
        if (contentType == Value.Json || !MediaTypeHeaderValue.TryParse(contentType, out var type)) return null;
        var name = type.Charset.ToString().Trim('"', '\'', ' ');
        if (name.Length == 0 || IsUtf8(name) || (Ascii.IsValid(body) && ContainsAscii(name))) return null;
        return Problems.UnsupportedType(
            $"JSON must be UTF-8, and the Content-Type says '{Quoted.Short(name)}': convert the body unless it is UTF-8"
            + " already, and send it with 'Content-Type: application/json'.");
    }

    /// <summary>
    /// Whether a charset name means UTF-8. Only "utf-8" is registered, but clients also write utf8, UTF_8 or utf-8-sig.
    /// </summary>
    private static bool IsUtf8(string name) =>
        string.Concat(name.Where(char.IsAsciiLetterOrDigit)).Contains("utf8", StringComparison.OrdinalIgnoreCase);

    /// <summary>Whether ASCII characters have the same bytes in this charset as in UTF-8.</summary>
    private static bool ContainsAscii(string name)
    {
        try
        {
            var encoding = CodePagesEncodingProvider.Instance.GetEncoding(name) ?? Encoding.GetEncoding(name);
            return encoding.GetString(Sample) == Encoding.ASCII.GetString(Sample);
        }
        catch (Exception e) when (e is ArgumentException or NotSupportedException)
        {
            return false; // an unknown name, or UTF-7
        }
    }
}

/// <summary>Checks the encoding of a JSON body before it is parsed.</summary>
internal static class JsonText
{
    private static ReadOnlySpan<byte> Mark => [0xef, 0xbb, 0xbf];

    /// <summary>
    /// Strips the byte order mark that some editors and shells write. RFC 8259 lets a parser ignore it; the value keeps
    /// its exact bytes.
    /// </summary>
    public static ReadOnlySpan<byte> WithoutMark(ReadOnlySpan<byte> body) =>
        body.StartsWith(Mark) ? body[Mark.Length..] : body;

    /// <returns>What is wrong with the body's encoding; null if it is UTF-8.</returns>
    public static Problem? ProblemOf(ReadOnlySpan<byte> body)
    {
        // JSON begins with ASCII: a zero in its first two bytes means UTF-16 or UTF-32, and so do these marks.
        if (body is [0, _, ..] or [_, 0, ..] or [0xfe, 0xff, ..] or [0xff, 0xfe, ..])
            return Problems.BadRequest("The JSON body is UTF-16 or UTF-32: save or send it as UTF-8.");
        return Utf8.IsValid(body)
            ? null
            : Problems.BadRequest($"The JSON body is not UTF-8, at byte {FirstInvalid(body)}: send it as UTF-8.");
    }

    /// <returns>Why the bytes cannot be stored as a JSON value; null if they can.</returns>
    public static Problem? ProblemOfValue(ReadOnlySpan<byte> bytes) =>
        Utf8.IsValid(bytes) && ValueJson.IsWellFormed(bytes)
            ? null
            : Problems.BadRequest(
                $"The value is not JSON in UTF-8, without a byte order mark and at most {ValueJson.Depth:N0} levels "
                + "deep: correct it, or store it with another content type.");

    /// <summary>Describes why a reader rejected a body: its syntax is wrong, or it is nested too deeply.</summary>
    /// <param name="shape">An example of a valid body, as a sentence.</param>
    public static Problem ProblemOf(JsonException error, ReadOnlySpan<byte> body, string shape)
    {
        var place = $"line {error.LineNumber + 1}, byte {error.BytePositionInLine + 1}";
        return Problems.BadRequest(IsSyntaxError(error, body)
            ? $"The body is not JSON, at {place}: {Quoted.Short(JsonErrors.Reason(error))}. {shape}"
            : $"A value in the JSON body is nested deeper than {ValueJson.Depth:N0} levels, at {place}.");
    }

    /// <summary>Whether a reader without a depth limit fails at the same position.</summary>
    private static bool IsSyntaxError(JsonException error, ReadOnlySpan<byte> body)
    {
        var reader = new Utf8JsonReader(body, new JsonReaderOptions { MaxDepth = int.MaxValue });
        try
        {
            reader.Read();
            reader.Skip();
            reader.Read(); // Detects text after the value.
            return false;
        }
        catch (JsonException syntax)
        {
            return syntax.LineNumber == error.LineNumber && syntax.BytePositionInLine == error.BytePositionInLine;
        }
    }

    private static int FirstInvalid(ReadOnlySpan<byte> body)
    {
        var at = 0;
        while (Rune.DecodeFromUtf8(body[at..], out _, out var length) == default) at += length;
        return at + 1;
    }
}
