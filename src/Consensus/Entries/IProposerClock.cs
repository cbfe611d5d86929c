namespace OrleansKv.Consensus;

/// <summary>
/// Tells a proposer whether the cluster's clocks have jumped or been wrong, at the moment it decides a batch. A
/// change's own timestamps cannot show that, because they were taken before the change was queued.
/// </summary>
internal interface IProposerClock
{
    /// <summary>
    /// Whether every voter has been reachable for minutes, so that no fast clock can have gone unnoticed.
    /// </summary>
    bool HasWatchedAllClocks { get; }

    /// <summary>
    /// Whether the clocks may have jumped since the time of this retry's first attempt was computed (rule R148).
    /// </summary>
    bool MayBeMisdated(Change change);

    /// <summary>Decides whether a stored time is from a wrong clock, and may be replaced (rule R151).</summary>
    /// <returns>If so, the upper bound of the store's time, read during this call; otherwise null.</returns>
    long? CorrectionOf(long stored);
}
