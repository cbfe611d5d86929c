namespace OrleansKv.Engine;

/// <summary>What a key holds, by its media type.</summary>
public enum ValueKind
{
    None,
    String,
    Hash,
    List,
    Set,
    SortedSet,
}

public static class ValueKinds
{
    public static string Name(this ValueKind kind) =>
        kind == ValueKind.SortedSet ? "zset" : kind.ToString().ToLowerInvariant();
}
