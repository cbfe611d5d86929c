namespace OrleansKv.Consensus;

/// <summary>
/// What a proposer asks about the time of the store when it decides a batch. The times that a change carries cannot
/// answer this: they were read before it waited for its key.
/// </summary>
internal interface IProposerClock
{
    /// <summary>
    /// Whether this node has reached every voter for minutes, so that no clock can have been ahead unnoticed.
    /// </summary>
    bool HasWatchedAllClocks { get; }

    /// <summary>Whether the time may have stepped since this retry was dated (rule R148).</summary>
    bool MayBeMisdated(Change change);

    /// <summary>Decides whether a stored time is from a wrong clock, and may be replaced (rule R151).</summary>
    /// <returns>If so, the latest time of the store, read during this call; otherwise null.</returns>
    long? CorrectionOf(long stored);
}
