namespace OrleansKv;

/// <summary>
/// Limits where one dispatch of a change may be applied, so that the node that sent it can end it without reaching the
/// node that has it (docs/internals/protocol/owners.md, Dispatches).
/// </summary>
/// <param name="Counter">It is applied only under a term whose counter is at most this one.</param>
/// <param name="Epoch">It is applied only in this clear epoch.</param>
/// <param name="Mark">
/// Its id is recorded with this time or a later one. That holds whatever the clocks show: they only choose the mark.
/// </param>
internal sealed record Fence(long Counter, long Epoch, UnixTime Mark)
{
    /// <summary>The change is not to be applied, but looked up, under a term above the counter.</summary>
    public bool IsClosing { get; init; }

    public bool Admits(long counter, long epoch) => !IsClosing && counter <= Counter && epoch == Epoch;
}
