using System.Globalization;
using System.Text;
using System.Text.RegularExpressions;

namespace OrleansKv;

/// <summary>
/// Parses a time with a zone, as written by RFC 3339, ISO 8601, PostgreSQL, Python, Ruby, Go or Java.
/// </summary>
internal static partial class Timestamp
{
    private const int FractionDigits = 7;

    /// <returns>Null if the text is not a time, or has no zone.</returns>
    public static DateTimeOffset? Parse(string text)
    {
        if (!Ascii.IsValid(text)) return null; // \d also matches the digits of other scripts
        if (LastDay().IsMatch(text)) return DateTimeOffset.MaxValue;
        var match = Pattern().Match(text);
        if (!match.Success
            || !DateTime.TryParseExact(
                $"{match.Groups["date"].Value} {match.Groups["time"].Value}",
                ["yyyy-MM-dd HH:mm:ss", "yyyy-MM-dd HH:mm"], CultureInfo.InvariantCulture, DateTimeStyles.None,
                out var local)) return null;
        var offset = new TimeSpan(Number(match, "hours"), Number(match, "minutes"), 0);
        var fraction = match.Groups["fraction"].Value.PadRight(FractionDigits, '0')[..FractionDigits];
        var ticks = local.Ticks + long.Parse(fraction, CultureInfo.InvariantCulture)
            - (match.Groups["sign"].Value == "-" ? -offset.Ticks : offset.Ticks);
        // In the last hours of the year 9999, another zone may already have the next year.
        return new(Math.Clamp(ticks, DateTimeOffset.MinValue.Ticks, DateTimeOffset.MaxValue.Ticks), TimeSpan.Zero);
    }

    private static int Number(Match match, string group) =>
        match.Groups[group] is { Success: true } found ? int.Parse(found.Value, CultureInfo.InvariantCulture) : 0;

    [GeneratedRegex(
        @"^(?<date>\d{4}-\d\d-\d\d)[Tt ](?<time>\d\d:\d\d(:\d\d)?)([.,](?<fraction>\d*))?"
        + @" ?([Zz]|UTC|GMT|(?<sign>[+-])(?<hours>[01]\d|2[0-3]|\d(?=:))(:?(?<minutes>[0-5]\d))?)"
        + @"( [A-Z]{3,5}|\[[\w/+-]+\])?$", // the name of the zone, after its offset
        RegexOptions.ExplicitCapture | RegexOptions.CultureInvariant)]
    private static partial Regex Pattern();

    /// <summary>
    /// Matches the date 9999-12-31, which means "never" in databases and in .NET, and so needs no zone.
    /// </summary>
    [GeneratedRegex(@"^9999-12-31([Tt ][\d:.]+)?$", RegexOptions.ExplicitCapture | RegexOptions.CultureInvariant)]
    private static partial Regex LastDay();
}
