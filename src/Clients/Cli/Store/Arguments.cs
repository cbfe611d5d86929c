using System.Globalization;

namespace OrleansKv.Cli.Store;

/// <summary>
/// A prefix of keys, which may be written as a pattern: "users/*" is the prefix users/, "*" is every key. There
/// are no other patterns; their characters are ordinary characters of a key.
/// </summary>
internal static class Prefix
{
    /// <exception cref="CliException">It is not valid Unicode.</exception>
    public static string Of(string text)
    {
        _ = Utf8Text.Encode(text, "The prefix");
        return PrefixPattern.ToPrefix(text);
    }

    /// <summary>Fails a deletion that found nothing because a '*' inside its prefix is not a wildcard.</summary>
    public static void RefuseUnmatchedPattern(string prefix)
    {
        if (prefix.TrimEnd('*').Contains('*'))
            throw new CliException(
                ExitCode.NotFound,
                $"Nothing was deleted under '{Print.Visible(prefix)}': only a '*' at the end is a wildcard.");
    }

    /// <returns>A hint if nothing was found; null if the prefix does not look like a pattern.</returns>
    public static string? Advice(string prefix, string noun = "key") =>
        prefix.IndexOfAny(['*', '?', '[']) is >= 0 and var at
            ? $"No {noun} begins with '{Print.Visible(prefix)}': only a '*' at the end is a wildcard. "
                + (at == 0
                    ? $"Without a prefix all {noun}s are listed."
                    : $"'{Print.Visible(prefix[..at])}*' finds more.")
            : null;
}

/// <summary>
/// Parses a time to live in seconds, such as 60 or 1.5. As in the HTTP API, it is rounded up to whole milliseconds.
/// </summary>
internal static class Seconds
{
    private const string Milliseconds = "0.###";

    /// <exception cref="CliException">The text is not a time to live.</exception>
    public static double Parse(string text)
    {
        const NumberStyles Plain = NumberStyles.AllowDecimalPoint;
        return double.TryParse(text, Plain, CultureInfo.InvariantCulture, out var seconds)
            && seconds > 0 && seconds <= Limits.TimeToLive.TotalSeconds
                ? Durations.FromSeconds(seconds).TotalSeconds
                : throw CliException.Usage(
                    $"'{Print.Visible(text)}' is not a valid time to live: use a number of seconds above 0 and at most"
                    + " 100 years, such as 60 or 1.5.");
    }

    public static string Text(double seconds) => seconds.ToString(Milliseconds, CultureInfo.InvariantCulture);
}

/// <summary>Parses the keys that users type, and reports invalid ones as usage errors.</summary>
internal static class KeyArgument
{
    /// <exception cref="CliException">The text is not a key.</exception>
    public static Key Parse(string text) => Key.TryCreate(text, out var key, out var error)
        ? key
        : throw CliException.Usage(
            error == KeyError.Reserved ? $"'{text}' cannot be a key: '_/' is reserved." : error.Message());

    /// <summary>
    /// Parses the key of a read or a delete. It also accepts keys that older releases allowed, but that can no longer
    /// be created.
    /// </summary>
    /// <exception cref="CliException">The text is not a key.</exception>
    public static Key Existing(string text) => Key.TryCreateExisting(text, out var key, out _) ? key : Parse(text);
}
