using System.Text.RegularExpressions;

namespace OrleansKv;

/// <summary>
/// A request for the keys and folders directly below a prefix, or for the keys whose names contain a text.
/// </summary>
/// <param name="Prefix">Usually that of a folder, such as "users/"; empty: the top level.</param>
public sealed partial record FolderQuery(string Prefix = "")
{
    /// <summary>
    /// The ASCII character that ends the name of a folder. Null: a slash, or a colon outside a time of day.
    /// </summary>
    public char? Separator { get; init; }

    /// <summary>
    /// A text to search for in key names, at any depth and ignoring case. If it is set, no folders are listed.
    /// </summary>
    public string? Contains { get; init; }

    /// <summary>
    /// Whether to report each entry's number of keys and bytes. That requires reading every value below the prefix.
    /// </summary>
    public bool Sizes { get; init; }

    /// <summary>Why the query is invalid; null if it is valid. The prefix is not checked here.</summary>
    internal string? Problem => this switch
    {
        { Separator: < ' ' or > '~' } => "The separator must be one printable ASCII character, such as '.'.",
        { Contains: "" } => "Name a part of the keys to find: it is empty.",
        { Contains: not null, Separator: not null } => "A search lists no folders, so it takes no separator.",
        _ => null,
    };

    /// <summary>Creates a query from unchecked input.</summary>
    /// <param name="separator">If not exactly one character, the query has a <see cref="Problem"/>.</param>
    internal static FolderQuery Of(string prefix, string? separator, string? contains = null, bool sizes = false) =>
        new(prefix)
        {
            Separator = separator is null ? null : separator is [var one] ? one : '\0',
            Contains = contains,
            Sizes = sizes,
        };

    /// <returns>The folder directly below the prefix that holds the key; null if the key is listed itself.</returns>
    internal string? FolderOf(string key)
    {
        if (Contains is not null) return null;
        var end = Separator is { } given ? key.IndexOf(given, Prefix.Length)
            : UsualSeparator().Match(key, Prefix.Length) is { Success: true } found ? found.Index
            : -1;
        return end < 0 ? null : key[..(end + 1)];
    }

    /// <summary>
    /// Matches the default separators: a slash, or a colon that is not at the start, after a separator or in a time of
    /// day. It looks only at preceding text, so all keys with the same prefix split at the same place.
    /// </summary>
    [GeneratedRegex("/|(?<!^|[/:]|[0-9][T ][0-9]{2}(?::[0-9]{2})?):")]
    private static partial Regex UsualSeparator();
}
