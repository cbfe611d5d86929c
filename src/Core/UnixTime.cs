namespace OrleansKv;

/// <summary>A point in time, in whole milliseconds since 1970 in UTC.</summary>
/// <param name="Milliseconds">0 is <see cref="None"/>.</param>
internal readonly record struct UnixTime(long Milliseconds)
{
    /// <summary>No time: never, or not recorded.</summary>
    public static UnixTime None => default;

    /// <summary>Whether this time is <see cref="None"/>.</summary>
    public bool IsNone => Milliseconds == 0;

    /// <summary>The time as a date; null for <see cref="None"/>.</summary>
    internal DateTimeOffset? Date => IsNone ? null : DateTimeOffset.FromUnixTimeMilliseconds(Milliseconds);

    /// <summary>Adds a duration, rounded up to whole milliseconds.</summary>
    public UnixTime Add(TimeSpan duration) => new(Milliseconds + duration.WholeMilliseconds());
}

/// <summary>
/// Converts durations to and from whole milliseconds, in which they are sent and stored. 0 means no duration.
/// </summary>
internal static class Durations
{
    private const long Longest = long.MaxValue / TimeSpan.TicksPerMillisecond;

    /// <summary>
    /// Converts to milliseconds, rounding up so that a short duration does not become 0, which means none.
    /// </summary>
    public static long WholeMilliseconds(this TimeSpan duration) =>
        (duration.Ticks / TimeSpan.TicksPerMillisecond) + (duration.Ticks % TimeSpan.TicksPerMillisecond > 0 ? 1 : 0);

    /// <summary>Converts seconds that were written as a decimal number, rounding up to at least 1 ms.</summary>
    /// <remarks>It rounds to microseconds first, because as a double, 4.03 is slightly more than 4.03.</remarks>
    /// <exception cref="OverflowException">The number is not finite, or is out of range.</exception>
    public static TimeSpan FromSeconds(double seconds) =>
        FromMilliseconds(Math.Max(1, (long)Math.Ceiling(Math.Round((decimal)seconds * 1000, 3))));

    /// <summary>Converts untrusted milliseconds to a <see cref="TimeSpan"/>, clamping them to its range.</summary>
    public static TimeSpan FromMilliseconds(long milliseconds) =>
        TimeSpan.FromMilliseconds(Math.Clamp(milliseconds, -Longest, Longest));
}
