namespace OrleansKv;

/// <summary>
/// A prefix as people write it in a command or a setting: "app/*" means "app/", and "app/**" means "app/*". Calls on
/// keys take their prefix literally, because programs build it from data, in which a star must not widen a delete.
/// </summary>
internal static class PrefixPattern
{
    public static string ToPrefix(string pattern) => pattern.EndsWith('*') ? pattern[..^1] : pattern;

    /// <summary>The shortest pattern that means this prefix.</summary>
    public static string Of(string prefix) => prefix.EndsWith('*') ? prefix + "*" : prefix;
}
