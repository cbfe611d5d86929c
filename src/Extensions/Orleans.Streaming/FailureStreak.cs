namespace OrleansKv.Streaming;

/// <summary>
/// Tracks a subscriber's run of consecutive dead letters, to shorten the retries of later events. If each got the full
/// retry period, a subscriber that always fails would advance one event an hour, and its queue could never be trimmed.
/// </summary>
/// <remarks>Times are Unix milliseconds.</remarks>
/// <param name="giveUp">How long an event is retried.</param>
/// <param name="secondChance">How long the second event of a streak is retried at least.</param>
internal sealed class FailureStreak(TimeSpan giveUp, TimeSpan secondChance)
{
    /// <summary>
    /// The number of consecutive slow delivery failures after which the subscriber, rather than its events, is assumed
    /// to be at fault.
    /// </summary>
    internal const int SlowFailures = 10;

    private const long SlowAttemptMilliseconds = 1000;

    private long _length;
    private long _slowInARow;
    private long _began;
    private long _lastFailedAt;

    /// <summary>The error of the last event that was given up.</summary>
    public string LastError { get; private set; } = "";

    /// <summary>Records an event that became a dead letter, with the start and end of its last attempt.</summary>
    public void Add(long failingSince, long attemptedAt, long failedAt, string error)
    {
        if (_length == 0) _began = failingSince;
        _length++;
        _slowInARow = failedAt - attemptedAt >= SlowAttemptMilliseconds ? _slowInARow + 1 : 0;
        _lastFailedAt = failedAt;
        LastError = error;
    }

    public void End()
    {
        _length = 0;
        _slowInARow = 0;
    }

    /// <summary>
    /// The start of a failed event's retry period. Time spent waiting behind earlier failed events counts toward it.
    /// </summary>
    public long FailingSince(long sentAt, long firstAttempt)
    {
        if (_length == 0) return firstAttempt;
        var since = Math.Min(firstAttempt, WaitingSince(sentAt));
        // One bad event says little about the subscriber, so give the next one time to outlast a transient failure.
        return _length == 1 ? Math.Max(since, firstAttempt - (long)(giveUp - secondChance).TotalMilliseconds) : since;
    }

    /// <summary>
    /// Whether an event is given up without an attempt. A subscriber that hangs takes a response timeout for each
    /// attempt, so even a single attempt for each event could leave it ever further behind.
    /// </summary>
    public bool Skips(long sentAt) =>
        _slowInARow >= SlowFailures && _lastFailedAt - WaitingSince(sentAt) >= giveUp.TotalMilliseconds;

    private long WaitingSince(long sentAt) => Math.Max(sentAt, _began);
}
