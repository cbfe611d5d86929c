namespace OrleansKv;

/// <summary>
/// The result of one step of raising the revision floor, the number above which new keys begin. A restore raises it so
/// that revisions are not reused (rules R115 and R116).
/// </summary>
/// <param name="Cursor">Where the next step begins; null after the last.</param>
/// <param name="Error">Why the step was not taken; null if it was.</param>
internal sealed record FloorStep(string? Cursor, string? Error = null)
{
    /// <summary>
    /// The voters that were not reached. Until they learn the new lower bound, they may create keys with revisions
    /// below it.
    /// </summary>
    public IReadOnlyList<NodeId> Unreached { get; init; } = [];
}
