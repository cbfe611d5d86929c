namespace OrleansKv.Engine;

/// <summary>What a key holds, by its media type.</summary>
public enum ValueKind
{
    None,
    String,
    Hash,
    List,
}

public static class ValueKinds
{
    public static string Name(this ValueKind kind) => kind.ToString().ToLowerInvariant();
}
