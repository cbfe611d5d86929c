using System.Diagnostics.CodeAnalysis;
using System.Text;

namespace OrleansKv;

/// <summary>
/// The key range of applications (rule R61): the key "k" of the application "shop" is stored as "_/apps/shop/k".
/// </summary>
internal static class Applications
{
    public const string Prefix = Key.SystemPrefix + "apps/";

    /// <summary>
    /// The longest key of an application, in bytes. Leaves room for the stored prefix within the key limit.
    /// </summary>
    public const int KeyBytes = 900;

    /// <summary>The prefix of keys that describe running silos, which a restore skips.</summary>
    public const string Transient = "cluster/";

    /// <summary>What the keys of reminders begin with. A restore creates them last.</summary>
    public const string Reminders = "reminders/";

    /// <summary>The prefix of the keys of streams.</summary>
    public const string Streams = "streams/";

    /// <summary>
    /// The prefix of the records that own the chunks of large grain states. They sort after the states.
    /// </summary>
    public const string Generations = "~generations/";

    /// <summary>The prefix of the markers of migrated states. A restore creates them after the states.</summary>
    public const string Migrated = "~migrated/";

    public const string NameRule =
        "The name of an application has 1 to 63 ASCII letters, digits, hyphens, underscores and dots, and begins with "
        + "a letter or a digit.";

    public const string NoClear =
        "The keys of an application cannot be cleared in one step: list and delete them, or run "
        + "'kv clear --application NAME'.";

    /// <summary>The prefix of the application names that hold Redis databases 1 to 15, as in "redis.db3".</summary>
    public const string RedisDatabase = "redis.db";

    private const int LongestName = 63;

    public static bool IsName([NotNullWhen(true)] string? text) =>
        text is { Length: > 0 and <= LongestName } && char.IsAsciiLetterOrDigit(text[0])
        && text.All(c => char.IsAsciiLetterOrDigit(c) || c is '-' or '_' or '.');

    public static string PrefixOf(string name) => $"{Prefix}{name}/";

    /// <summary>Whether a stored key, or a prefix of stored keys, lies under "_/apps/".</summary>
    public static bool Contain(string text) => text.StartsWith(Prefix, StringComparison.Ordinal);

    /// <summary>Splits "_/apps/shop/k" into "shop" and "k". The rest may be empty.</summary>
    public static bool TrySplit(string text, [NotNullWhen(true)] out string? name, out string rest)
    {
        var slash = Contain(text) ? text.IndexOf('/', Prefix.Length) : -1;
        (name, rest) = slash < 0 ? (null, text) : (text[Prefix.Length..slash], text[(slash + 1)..]);
        if (IsName(name)) return true;
        (name, rest) = (null, text);
        return false;
    }

    /// <returns>Null for a key of no application.</returns>
    public static string? NameOf(Key stored) => TrySplit(stored.Text, out var name, out _) ? name : null;

    public static bool Fits(Key key) => Encoding.UTF8.GetByteCount(key.Text) <= KeyBytes;

    /// <summary>
    /// Adds an application's prefix to one of its keys, which gives the name under which that key is stored.
    /// </summary>
    /// <exception cref="ArgumentException">The key is longer than <see cref="KeyBytes"/>.</exception>
    public static Key Stored(string name, Key key) =>
        Fits(key) && Key.TryCreateAny(PrefixOf(name) + key.Text, out var stored, out _)
            ? stored
            : throw new ArgumentException($"A key of an application has at most {KeyBytes} bytes.", nameof(key));

    /// <summary>Removes the application's prefix from a stored key. Any other key is returned unchanged.</summary>
    public static Key Plain(Key stored) =>
        TrySplit(stored.Text, out _, out var rest) && Key.TryCreateAny(rest, out var key, out _) ? key : stored;

    /// <summary>
    /// Whether the key describes running processes, such as the membership of silos. A restore leaves it out: the new
    /// silos would wait for the old ones, or join them.
    /// </summary>
    /// <remarks>A database of the Redis port has no such keys.</remarks>
    public static bool IsTransient(Key stored) => TrySplit(stored.Text, out var name, out var rest)
        && rest.StartsWith(Transient, StringComparison.Ordinal)
        && !name.StartsWith(RedisDatabase, StringComparison.Ordinal);

    /// <summary>Whether the text is "_/apps/NAME/KEY" with a valid application name and key.</summary>
    public static bool IsStoredKey(string text) =>
        TrySplit(text, out _, out var rest) && Key.TryCreate(rest, out var key, out _) && Fits(key);
}
