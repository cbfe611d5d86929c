using System.Globalization;
using System.Text;
using Microsoft.AspNetCore.WebUtilities;

namespace OrleansKv.Api.Http;

/// <summary>
/// The target (URL) of an HTTP request as it was sent, split into path and query; nothing is decoded yet.
/// </summary>
internal readonly record struct RequestTarget(string Raw, int PathStart, int PathEnd)
{
    /// <summary>The path without its first slash.</summary>
    public ReadOnlySpan<char> Path => Raw.AsSpan(PathStart, PathEnd - PathStart);

    public QueryText Query => new(PathEnd < Raw.Length ? Raw.AsMemory(PathEnd + 1) : default);

    /// <summary>Parses a request target of the form "/path" or, as proxies send it, "http://host/path".</summary>
    public static bool TryParse(string raw, out RequestTarget target)
    {
        target = default;
        var slash = raw is ['/', ..] ? 0 : EndOfAuthority(raw);
        if (slash < 0) return false;
        var query = raw.IndexOf('?', slash);
        var end = query < 0 ? raw.Length : query;
        target = new(raw, Math.Min(slash + 1, end), end);
        return true;
    }

    private static int EndOfAuthority(string raw)
    {
        var scheme = raw.IndexOf("://", StringComparison.Ordinal);
        if (scheme <= 0) return -1;
        var end = raw.AsSpan(scheme + 3).IndexOfAny('/', '?');
        return end < 0 ? raw.Length : scheme + 3 + end;
    }
}

/// <summary>The query of a request, decoded on demand.</summary>
internal readonly struct QueryText(ReadOnlyMemory<char> text)
{
    public QueryStringEnumerable Pairs => new(text);

    public bool IsEmpty => text.IsEmpty;

    /// <returns>The decoded value; null if the parameter is absent, and empty if it has no value.</returns>
    public Parsed<string?> Find(string name, StringComparison spelling = StringComparison.Ordinal)
    {
        if (text.IsEmpty) return (string?)null;
        ReadOnlyMemory<char>? found = null;
        foreach (var pair in Pairs)
        {
            if (!pair.DecodeName().Span.Equals(name, spelling)) continue;
            if (found is not null)
                return Problems.BadRequest($"The query parameter '{name}' occurs twice: send it once.");
            found = pair.EncodedValue;
        }
        return found is { } value ? Decode(name, value.Span) : (string?)null;
    }

    public bool Has(string name) => Find(name) is { Problem: not null } or { Value: not null };

    /// <summary>
    /// Parses a Boolean parameter: false if absent, true if present without a value. Case is ignored, because Python
    /// writes True.
    /// </summary>
    public Parsed<bool> Flag(string name)
    {
        var found = Find(name);
        if (found.Problem is { } problem) return problem;
        return found.Value?.ToLowerInvariant() switch
        {
            null or "false" => false,
            "" or "true" => true,
            _ => Problems.BadRequest($"The query parameter '{name}' must be true or false."),
        };
    }

    private static Parsed<string?> Decode(string name, ReadOnlySpan<char> value) =>
        PercentCoding.TryDecode(value, ApiLimits.QueryValueBytes, plusIsSpace: true, out var decoded) switch
        {
            Decoding.Done => decoded,
            Decoding.TooLong => Problems.ParameterTooLong(name),
            _ => Problems.BadRequest($"The query parameter '{name}' is not percent-encoded UTF-8."),
        };
}

/// <summary>
/// Decodes percent-encoded text exactly once, and strictly: invalid UTF-8 is rejected, not replaced, so that two
/// different keys never become one.
/// </summary>
internal static class PercentCoding
{
    private static readonly UTF8Encoding Strict = new(false, throwOnInvalidBytes: true);

    /// <param name="maximum">The most bytes that the decoded text may have.</param>
    public static Decoding TryDecode(
        ReadOnlySpan<char> text, int maximum, bool plusIsSpace, out string decoded)
    {
        decoded = "";
        var bytes = maximum <= ApiLimits.QueryValueBytes ? stackalloc byte[maximum] : new byte[maximum];
        var outcome = ToBytes(text, bytes, plusIsSpace, out var length);
        if (outcome != Decoding.Done) return outcome;
        try
        {
            decoded = Strict.GetString(bytes[..length]);
            return Decoding.Done;
        }
        catch (DecoderFallbackException)
        {
            return Decoding.NotUtf8;
        }
    }

    private static Decoding ToBytes(
        ReadOnlySpan<char> text, Span<byte> bytes, bool plusIsSpace, out int length)
    {
        length = 0;
        for (var at = 0; at < text.Length; at++)
        {
            if (length == bytes.Length) return Decoding.TooLong;
            var c = text[at];
            if (!char.IsAscii(c)) return Decoding.Malformed;
            if (c == '%')
            {
                if (!TryHex(text[(at + 1)..], out bytes[length++])) return Decoding.Malformed;
                at += 2;
                continue;
            }
            bytes[length++] = (byte)(plusIsSpace && c == '+' ? ' ' : c);
        }
        return Decoding.Done;
    }

    private static bool TryHex(ReadOnlySpan<char> text, out byte value)
    {
        const NumberStyles Hex = NumberStyles.AllowHexSpecifier;
        value = 0;
        return text.Length >= 2 && byte.TryParse(text[..2], Hex, CultureInfo.InvariantCulture, out value);
    }
}

internal enum Decoding
{
    Done,
    Malformed,
    NotUtf8,
    TooLong,
}
