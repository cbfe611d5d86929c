using OrleansKv.Consensus;

namespace OrleansKv.Replication.Clocks;

/// <summary>
/// Tracks how long the voters' clocks have agreed or disagreed. That decides whether a change waits for another clock
/// (rule R47), and whether a stored time in the future may be lowered (rule R151). Thread-safe.
/// </summary>
internal sealed class ClockAgreement(StoreTime time, ClockSteps steps, ReplicationTiming timing)
{
    /// <summary>The longest that changes wait for the clock of a voter that seems down, in milliseconds.</summary>
    private const long WaitForDownVoter = 3000;

    /// <summary>The longest that changes wait for the clock of a voter that seems up, in milliseconds.</summary>
    private const long WaitForLiveVoter = 30_000;

    private readonly Lock _gate = new();

    /// <summary>When a clock was last seen ahead of the store's time; at first, the start of this process.</summary>
    private long _aheadAt = time.Uptime;

    /// <summary>When a voter was last found unreachable; at first, the start of this process.</summary>
    private long _unwatchedAt = time.Uptime;

    /// <summary>When the known clocks began to disagree while another was unknown; otherwise null.</summary>
    private long? _disputedSince;

    /// <summary>
    /// The upper bound from a recent reading of the store's time. Stored times that are not ahead of it, which is
    /// nearly all, need no new clock reading.
    /// </summary>
    private long _recent;

    /// <summary>
    /// Milliseconds for which the clocks must have been steady before a stored time in the future is lowered. By then,
    /// no forwarded change or retry relies on it.
    /// </summary>
    public long HealingWait => Math.Max(timing.Grace, RetryNote.Window);

    /// <inheritdoc cref="IProposerClock.HasWatchedAllClocks"/>
    public bool HasWatchedAllClocks => time.Uptime - Volatile.Read(ref _unwatchedAt) > RetryNote.Window / 2;

    /// <summary>Checks the clocks for jumps and disagreement. Called for every pong, and once a second.</summary>
    public void Observe()
    {
        steps.Observe();
        if (time.Voters.Any(voter => !voter.IsReachable)) Volatile.Write(ref _unwatchedAt, time.Uptime);
        var median = time.Median;
        if (!median.IsKnown) return;
        Volatile.Write(ref _recent, median.Latest);
        NoteDispute(median);
        foreach (var voter in time.Voters)
            if (voter.IsReachable && FutureTimes.IsAhead(voter.Clock?.Earliest ?? time.OwnUnixNow, median.Earliest))
                Volatile.Write(ref _aheadAt, time.Uptime);
    }

    /// <summary>
    /// Notes the timestamp with which a change is about to be recorded. One in the future postpones all corrections:
    /// its sender may have seen a clock jump that this node has not, and relies on finding that timestamp again (rule
    /// R68).
    /// </summary>
    public void NoteStamp(long stamp, long now)
    {
        if (FutureTimes.IsAhead(stamp, now)) Volatile.Write(ref _aheadAt, time.Uptime);
    }

    /// <summary>
    /// Whether a change should wait for a voter's clock that is not measured yet, because the known clocks have just
    /// begun to disagree.
    /// </summary>
    public bool AwaitsAnotherClock(ClockReading median) =>
        IsDisputed(median) && time.Uptime - NoteDispute(median) < WaitForDownVoter;

    /// <summary>
    /// Whether changes must not use this reading: its clocks disagree, and another voter's clock is about to break the
    /// tie, or has just done so.
    /// </summary>
    public bool IsPremature(ClockReading median)
    {
        if (median.Latest - median.Earliest <= ClockCheck.Tolerance) return false;
        var isClockExpected = time.Voters.Any(voter => voter is { IsExpected: true, Clock.IsKnown: false });
        if (isClockExpected && time.Uptime - NoteDispute(median) < WaitForLiveVoter) return true;

        // This comes last, because the missing pong may have arrived since the reading was taken.
        return median.Latest - time.Median.Latest > ClockCheck.Tolerance;
    }

    /// <inheritdoc cref="IProposerClock.CorrectionOf"/>
    public long? CorrectionOf(long stored)
    {
        if (!FutureTimes.IsAhead(stored, Volatile.Read(ref _recent))) return null;
        // The time is read first, so that the checks below see any step that it includes.
        var now = time.Median.Latest;
        Observe();
        var isSteady = time.Uptime - Volatile.Read(ref _aheadAt) > HealingWait && !steps.HasSteppedWithin(HealingWait);
        return isSteady && FutureTimes.IsAhead(stored, now) ? now : null;
    }

    private bool IsDisputed(ClockReading median) => median.Latest - median.Earliest > ClockCheck.Tolerance
        && time.Voters.Any(voter => voter.Clock is { IsKnown: false });

    /// <returns>When the known clocks began to disagree while another is unknown; otherwise null.</returns>
    private long? NoteDispute(ClockReading median)
    {
        lock (_gate) return _disputedSince = IsDisputed(median) ? _disputedSince ?? time.Uptime : null;
    }
}
