namespace OrleansKv.Consensus;

/// <summary>
/// Limits the ballots under which a change that was forwarded to its key's owner may be applied. If the owner does not
/// answer, the sender can use a higher ballot to ensure that the change is not applied later
/// (docs/internals/protocol/owners.md, Dispatches).
/// </summary>
/// <param name="Counter">The highest ballot counter under which the change may be applied.</param>
/// <param name="Epoch">The only clear epoch in which the change may be applied.</param>
/// <param name="Mark">
/// A lower bound for the time that is recorded with the change's id. It holds even if the clocks are wrong.
/// </param>
internal sealed record Fence(long Counter, long Epoch, UnixTime Mark)
{
    public bool Admits(long counter, long epoch) => counter <= Counter && epoch == Epoch;
}
