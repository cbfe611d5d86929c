namespace OrleansKv;

/// <summary>How one step of raising the revision floor has ended (rules R115 and R116).</summary>
/// <param name="Cursor">Where the next step begins; null after the last.</param>
/// <param name="Error">Why the step was not taken; null if it was.</param>
public sealed record FloorStep(string? Cursor, string? Error = null)
{
    /// <summary>The voters that took no part. Until the floor reaches them, they may begin keys below it.</summary>
    public IReadOnlyList<NodeId> Unreached { get; init; } = [];
}
