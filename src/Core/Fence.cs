namespace OrleansKv;

/// <summary>
/// Limits where one attempt at a change may be applied, so that the node that sent it can end it without reaching the
/// node that has it (docs/internals/protocol.md, Attempts).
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

/// <summary>The answer to a change that its fence has kept out: a chosen entry that does not have its id.</summary>
/// <param name="Counter">Of the term under which the entry is chosen.</param>
/// <param name="Epoch">The clear epoch of the entry.</param>
/// <param name="Horizon">How far back the ids of the entry reach.</param>
internal sealed record FenceReport(long Counter, long Epoch, IdHorizon Horizon)
{
    public WriteResult.NotApplied ToResult() =>
        new("Its key was cleared or taken over by another node while it waited.") { Fenced = this };
}

/// <summary>How far back the changes of a key are known by their ids.</summary>
/// <param name="Revision">Those above this revision are known.</param>
/// <param name="Time">None of the others was recorded with a later time.</param>
internal readonly record struct IdHorizon(long Revision, UnixTime Time)
{
    /// <summary>Whether every change that was recorded with this time or a later one is known.</summary>
    public bool Covers(UnixTime mark) => Time.Milliseconds < mark.Milliseconds;
}
