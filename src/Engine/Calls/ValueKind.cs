namespace OrleansKv.Engine;

/// <summary>The Redis data type of a key's value, as determined by its media type.</summary>
internal enum ValueKind
{
    None,
    String,
    Hash,
    List,
    Set,
    SortedSet,
}

internal static class ValueKinds
{
    public static string Name(this ValueKind kind) =>
        kind == ValueKind.SortedSet ? "zset" : kind.ToString().ToLowerInvariant();
}
