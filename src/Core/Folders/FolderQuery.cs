using System.Text.RegularExpressions;

namespace OrleansKv;

/// <summary>Asks for the keys and folders directly below a prefix, or for the keys whose names have a part.</summary>
/// <param name="Prefix">Usually that of a folder, such as "users/"; empty: the top level.</param>
public sealed partial record FolderQuery(string Prefix = "")
{
    /// <summary>
    /// The ASCII character that ends the name of a folder. Null: a slash, or a colon outside a time of day.
    /// </summary>
    public char? Separator { get; init; }

    /// <summary>Finds the keys, at any depth, whose names have this text in any case. No folders are listed.</summary>
    public string? Contains { get; init; }

    /// <summary>Whether entries have their number of keys and bytes. Every value below the prefix is read.</summary>
    public bool Sizes { get; init; }

    /// <summary>Why it cannot be answered, apart from its prefix; null if it can.</summary>
    internal string? Problem => this switch
    {
        { Separator: < ' ' or > '~' } => "The separator must be one printable ASCII character, such as '.'.",
        { Contains: "" } => "Name a part of the keys to find: it is empty.",
        { Contains: not null, Separator: not null } => "A search lists no folders, so it takes no separator.",
        _ => null,
    };

    /// <param name="separator">Text of another length than one makes a query that has a <see cref="Problem"/>.</param>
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

    /// <summary>It looks only backward, so all keys in a folder agree that it is one.</summary>
    [GeneratedRegex("/|(?<!^|[/:]|[0-9][T ][0-9]{2}(?::[0-9]{2})?):")]
    private static partial Regex UsualSeparator();
}
