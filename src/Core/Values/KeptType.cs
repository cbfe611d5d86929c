using System.Net.Http.Headers;
using System.Text;

namespace OrleansKv;

/// <summary>Checks new bytes against the media type that an update keeps, so that they stay readable.</summary>
internal static class KeptType
{
    /// <summary>The types of Redis collections and large grain states, whose formats only their writers know.</summary>
    private const string Internal = "application/vnd.orleanskv.";

    /// <param name="isText">Whether the bytes are text that was encoded as UTF-8, and not those of a file.</param>
    /// <returns>A sentence that says why the bytes do not fit the type; null if they do.</returns>
    public static string? ProblemOf(string type, ReadOnlySpan<byte> bytes, bool isText)
    {
        if (type.StartsWith(Internal, StringComparison.Ordinal))
            return $"The key holds a collection or a grain state ({type}), which cannot be updated as a plain value.";
        if (ValueJson.IsBasedOnJson(type) && !ValueJson.IsWellFormed(bytes))
            return "The key holds JSON, and the value is not JSON.";
        if (!isText || !MediaTypeHeaderValue.TryParse(type, out var parsed)) return null;
        var charset = parsed.CharSet?.Trim('"').ToLowerInvariant();
        var fits = charset is null or "utf-8" or "utf8"
            || (Ascii.IsValid(bytes) && !charset.StartsWith("utf-", StringComparison.Ordinal));
        return fits ? null : $"The key holds text in {charset}, and the value is UTF-8.";
    }
}
