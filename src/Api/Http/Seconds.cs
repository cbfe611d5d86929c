using System.Globalization;

namespace OrleansKv.Api.Http;

/// <summary>Parses the durations of queues, which clients give in seconds. The engine checks their ranges.</summary>
internal static class Seconds
{
    /// <returns>Null if the query does not have the parameter.</returns>
    public static Parsed<TimeSpan?> Of(QueryText query, string name)
    {
        var given = query.Find(name);
        if (given.Problem is { } problem) return problem;
        if (given.Value is not { } text) return (TimeSpan?)null;
        return double.TryParse(text, NumberStyles.AllowDecimalPoint, CultureInfo.InvariantCulture, out var seconds)
            && Of(seconds) is { } duration
                ? duration
                : Problems.BadRequest(
                    $"The query parameter '{name}' is '{Quoted.Short(text)}': use a number of seconds, such as 30 or "
                    + "1.5.");
    }

    /// <returns>Null if the number is negative or not finite. One above every limit stays above them.</returns>
    public static TimeSpan? Of(double seconds) =>
        !double.IsFinite(seconds) || seconds < 0 ? null
        : seconds == 0 ? TimeSpan.Zero
        : Durations.FromSeconds(Math.Min(seconds, 2 * ApiLimits.TtlSeconds));
}
