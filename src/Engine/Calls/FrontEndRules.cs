namespace OrleansKv.Engine;

/// <summary>
/// The ways in which the engine's behavior differs between front ends. Each property has a row in docs/changes.md. The
/// defaults are those of the grains and the embedded client.
/// </summary>
internal sealed record FrontEndRules
{
    public static readonly FrontEndRules Default = new();

    /// <summary>
    /// Whether the node's configured key and value size limits apply, in addition to those of the storage format.
    /// </summary>
    public bool HasNodeLimits { get; init; }

    /// <summary>
    /// Whether each change and listing is admitted separately, and waits briefly if the node is at capacity.
    /// </summary>
    public bool WaitsForRoom { get; init; }

    /// <summary>
    /// Whether strings are treated as plain bytes, as in Redis. Appending to JSON is then allowed, and the result's
    /// media type is inferred from its content.
    /// </summary>
    public bool IgnoresMediaTypes { get; init; }
}
