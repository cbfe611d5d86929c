using System.Globalization;
using Microsoft.AspNetCore.Http;

namespace OrleansKv.Api.Http;

/// <summary>
/// Parses times to live, which clients give in seconds and the store keeps in milliseconds. In the store, 0 means no
/// expiry.
/// </summary>
internal static class Ttl
{
    /// <summary>How the name of the query parameter is compared: many users write TTL.</summary>
    public const StringComparison Spelling = StringComparison.OrdinalIgnoreCase;

    public const string Header = "Ttl";

    private const string Never = "none";

    public static readonly Problem GivenTwice = Problems.BadRequest(
        "The time to live is given more than once, in the query, a header or the body: use only ?ttl=60.");

    /// <summary>
    /// Parses the time to live from ?ttl= or the Ttl header, where "none" means that the key never expires.
    /// </summary>
    /// <returns>Null if both are absent.</returns>
    public static Parsed<long?> Of(IHeaderDictionary headers, QueryText query)
    {
        var parameter = query.Find("ttl", Spelling);
        if (parameter.Problem is { } problem) return problem;
        var header = headers[Header];
        if (header.Count > (parameter.Value is null ? 1 : 0)) return GivenTwice;
        if ((parameter.Value ?? (string?)header) is not { } text) return (long?)null;
        if (text == Never) return 0;
        const NumberStyles Plain = NumberStyles.AllowDecimalPoint;
        if (!double.TryParse(text, Plain, CultureInfo.InvariantCulture, out var seconds))
            return Problems.BadRequest(
                $"The {(header.Count == 0 ? "query parameter 'ttl'" : "header Ttl")} is '{text}': "
                + "use a number of seconds, such as 60 or 1.5, or none.");
        var ttl = OfSeconds(seconds);
        return ttl.Problem is { } outside ? outside : ttl.Value;
    }

    /// <summary>
    /// Parses the "expiresAt" of a query or batch operation, a timestamp in the same format as in responses.
    /// </summary>
    /// <returns>Unix milliseconds; 0 if it is absent.</returns>
    public static Parsed<long> ExpiryOf(Parsed<string?> expiresAt, long? ttl)
    {
        if (expiresAt.Problem is { } problem) return problem;
        if (expiresAt.Value is not { } text) return 0;
        if (ttl is not null) return Problems.BadRequest("Give \"ttl\" or \"expiresAt\", not both.");
        return (Timestamp.Parse(text) ?? Timestamp.Parse(WithPlus(text)))?.ToUnixTimeMilliseconds() is > 0 and var at
            ? at
            : Problems.BadRequest(
                "\"expiresAt\" must be a time after 1970 with a zone, such as \"2030-01-31T12:00:00Z\" or "
                + "\"2030-01-31T13:00:00+01:00\".");
    }

    /// <summary>
    /// Restores the plus sign of a time zone offset, which arrives as a space in a query unless it was escaped.
    /// </summary>
    private static string WithPlus(string time) =>
        time.LastIndexOf(' ') is >= 0 and var at ? $"{time[..at]}+{time[(at + 1)..]}" : time;

    public static Parsed<long> OfSeconds(double seconds) =>
        seconds > 0 && seconds <= ApiLimits.TtlSeconds
            ? Durations.FromSeconds(seconds).WholeMilliseconds()
            : Problems.BadRequest("The ttl must be above 0 seconds and at most 100 years.");
}
