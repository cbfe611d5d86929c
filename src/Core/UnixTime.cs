namespace OrleansKv;

/// <summary>A time of day as the store keeps it: whole milliseconds since 1970, in UTC.</summary>
/// <param name="Milliseconds">0 is <see cref="None"/>.</param>
public readonly record struct UnixTime(long Milliseconds)
{
    /// <summary>No time: never, or not recorded.</summary>
    public static UnixTime None => default;

    /// <summary>Whether it is <see cref="None"/>.</summary>
    public bool IsNone => Milliseconds == 0;

    /// <summary>The time as a date; null for <see cref="None"/>.</summary>
    internal DateTimeOffset? Date => IsNone ? null : DateTimeOffset.FromUnixTimeMilliseconds(Milliseconds);

    /// <summary>The time so much later, rounded up to a millisecond.</summary>
    public UnixTime Add(TimeSpan duration) => new(Milliseconds + duration.WholeMilliseconds());
}

/// <summary>Durations are sent and stored in whole milliseconds, where 0 means that there is none.</summary>
internal static class Durations
{
    private const long Longest = long.MaxValue / TimeSpan.TicksPerMillisecond;

    /// <summary>Rounded up, so that a short duration does not become none.</summary>
    public static long WholeMilliseconds(this TimeSpan duration) =>
        (duration.Ticks / TimeSpan.TicksPerMillisecond) + (duration.Ticks % TimeSpan.TicksPerMillisecond > 0 ? 1 : 0);

    /// <summary>Any number from outside: what no <see cref="TimeSpan"/> can hold becomes the longest one.</summary>
    public static TimeSpan FromMilliseconds(long milliseconds) =>
        TimeSpan.FromMilliseconds(Math.Clamp(milliseconds, -Longest, Longest));
}
