using System.Globalization;

namespace OrleansKv;

/// <summary>
/// The keys of a sequence: its prefix, followed by a position in 20 digits, so that they sort in the order in which
/// they were pushed. The first position is 1.
/// </summary>
public static class SequenceKeys
{
    /// <summary>
    /// The prefix of head keys: "_sequences/jobs/" holds the last position issued in the sequence "jobs/".
    /// </summary>
    internal const string Heads = "_sequences/";

    private const int Digits = 20;

    /// <summary>Builds the key of a sequence's entry from the sequence's prefix and the entry's position.</summary>
    public static string KeyAt(string prefix, long position)
    {
        ArgumentNullException.ThrowIfNull(prefix);
        ArgumentOutOfRangeException.ThrowIfNegative(position);
        return string.Create(CultureInfo.InvariantCulture, $"{prefix}{position:D20}");
    }

    /// <summary>Extracts the position from the key of a sequence's entry.</summary>
    /// <returns>Null if the key is not that of an entry of this sequence.</returns>
    public static long? PositionOf(string prefix, string key)
    {
        ArgumentNullException.ThrowIfNull(prefix);
        ArgumentNullException.ThrowIfNull(key);
        return key.Length == prefix.Length + Digits && key.StartsWith(prefix, StringComparison.Ordinal)
            && char.IsAsciiDigit(key[^1]) // a parser ignores trailing NUL characters
            && long.TryParse(key.AsSpan(prefix.Length), NumberStyles.None, CultureInfo.InvariantCulture, out var found)
                ? found
                : null;
    }

    internal static string HeadOf(string prefix) => Heads + prefix;

    /// <summary>The prefix of the sequence whose last position this key holds; null for any other key.</summary>
    internal static string? PrefixOfHead(string key) =>
        key.StartsWith(Heads, StringComparison.Ordinal) ? key[Heads.Length..] : null;

    /// <returns>Null if the key does not end with a position.</returns>
    internal static string? PrefixOfEntry(string key) =>
        key.Length > Digits && key[..^Digits] is var prefix && PositionOf(prefix, key) is not null ? prefix : null;

    /// <summary>
    /// Whether a sequence's last position from a backup is ahead of the current one, and so may replace it.
    /// </summary>
    internal static bool Advances(Value saved, Value current) => PositionIn(saved) > (PositionIn(current) ?? -1);

    /// <summary>Parses the stored last position of a sequence; null if the value is not a position.</summary>
    internal static long? PositionIn(Value head) =>
        long.TryParse(head.Bytes.Span, NumberStyles.None, CultureInfo.InvariantCulture, out var last) ? last : null;

    /// <summary>Why a sequence cannot have this prefix; null if it can.</summary>
    internal static string? ProblemOf(string prefix) =>
        prefix.Length == 0 ? "A sequence needs a prefix, such as 'jobs/'."
        : prefix.StartsWith(Heads, StringComparison.Ordinal) || Heads.StartsWith(prefix, StringComparison.Ordinal)
            ? $"The keys that begin with '{Heads}' hold the last positions of sequences: choose another prefix."
        : Key.TryCreate(KeyAt(prefix, 1), out _, out var error) ? null
        : error == KeyError.TooLong
            ? $"The prefix is too long: with the {Digits} digits of a position, a key has at most {Limits.KeyBytes} "
                + "bytes of UTF-8."
            : error.Message();
}
