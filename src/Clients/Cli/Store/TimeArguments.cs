using System.Globalization;

namespace OrleansKv.Cli.Store;

/// <summary>Ages and times as users type and read them.</summary>
internal static class TimeArguments
{
    private const string Shown = "yyyy-MM-dd'T'HH:mm:ss.fff'Z'";

    private static readonly (char Unit, long Seconds)[] Units = [('d', 86_400), ('h', 3600), ('m', 60), ('s', 1)];

    /// <exception cref="CliException">The text is not an age.</exception>
    public static TimeSpan ParseAge(string text) => AgeIn(text) ?? throw CliException.Usage(
        $"'{Print.Visible(text)}' is not an age: use a whole number with the unit s, m, h or d, such as 30d, above 0 "
        + "and at most 100 years.");

    /// <summary>
    /// Parses a timestamp, or an age such as 15m. A timestamp needs its zone, since a wrong guess would shift a revert
    /// by hours.
    /// </summary>
    /// <exception cref="CliException">The text is neither a time with a zone nor an age.</exception>
    public static PastTime ParseTime(string text)
    {
        if (AgeIn(text) is { } age) return new(null, age);
        return Timestamp.Parse(text) is { } time
            ? new(time, TimeSpan.Zero)
            : throw CliException.Usage(
                $"'{Print.Visible(text)}' is not a time with a zone. Write 2030-01-31T12:00:00Z as 'kv history' does, "
                + "or 2030-01-31T13:00+01:00, or 15m for fifteen minutes ago.");
    }

    /// <summary>Writes a time in UTC, in a form that <see cref="ParseTime"/> reads.</summary>
    public static string Text(DateTimeOffset time) => time.UtcDateTime.ToString(Shown, CultureInfo.InvariantCulture);

    /// <summary>Writes an age in the largest unit that divides it.</summary>
    public static string Text(TimeSpan age) =>
        Array.Find(Units, unit => age.Ticks % TimeSpan.FromSeconds(unit.Seconds).Ticks == 0) is (not '\0', _) found
            ? $"{(long)age.TotalSeconds / found.Seconds}{found.Unit}"
            : $"{Seconds.Text(age.TotalSeconds)}s";

    private static TimeSpan? AgeIn(string text) =>
        text is [.. var digits, var last] && Array.Find(Units, unit => unit.Unit == last).Seconds is > 0 and var each
        && int.TryParse(digits, NumberStyles.None, CultureInfo.InvariantCulture, out var count)
        && count > 0 && count * each <= Limits.TimeToLive.TotalSeconds
            ? TimeSpan.FromSeconds(count * each)
            : null;
}

/// <summary>A time as the user gave it: exactly, or as an age, which counts back from the time of the store.</summary>
internal sealed record PastTime(DateTimeOffset? Exact, TimeSpan Age)
{
    public DateTimeOffset SeenAt(DateTimeOffset now) => Exact ?? now - Age;
}
