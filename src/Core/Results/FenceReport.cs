namespace OrleansKv;

/// <summary>
/// Reports that a forwarded change was not applied because of its fence. It describes a chosen entry of the key
/// that does not contain the change's id.
/// </summary>
/// <param name="Counter">The ballot counter of the term under which the entry is chosen.</param>
/// <param name="Epoch">The clear epoch of the entry.</param>
/// <param name="Horizon">How far back the ids of the entry reach.</param>
internal sealed record FenceReport(long Counter, long Epoch, IdHorizon Horizon)
{
    public WriteResult.NotApplied ToResult() =>
        new("The key was cleared, or taken over by another node, while the change was waiting.") { Fenced = this };
}
