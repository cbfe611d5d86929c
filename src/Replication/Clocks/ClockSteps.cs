namespace OrleansKv.Replication.Clocks;

/// <summary>
/// Notices when the time of the store is set, forward or back, by comparing it with the monotonic clock (rule R148).
/// Two readings of that time cannot be compared if such a step lies between them. Thread-safe.
/// </summary>
internal sealed class ClockSteps(StoreTime time)
{
    /// <summary>
    /// Clocks drift apart by at most one millisecond in so many. That is no step, however long it lasts.
    /// </summary>
    private const double DriftPeriod = 5000;

    private readonly Lock _gate = new();
    private readonly long _started = time.GetTimestamp();

    /// <summary>
    /// The least and the most by which the store's time leads the monotonic clock, from all readings since the last
    /// step. With only the last reading, many small steps would go unnoticed.
    /// </summary>
    private double _leastLead = double.MinValue;
    private double _mostLead = double.MaxValue;
    private long _observedAt;
    private long? _steppedAt;

    /// <summary>Raised with the size of each step in milliseconds, which is negative for a step back.</summary>
    public event Action<long>? Stepped;

    private long Monotonic => (long)time.GetElapsedTime(_started).TotalMilliseconds;

    /// <summary>Whether a step was seen within so many milliseconds, up to and including this call.</summary>
    public bool HasSteppedWithin(long milliseconds)
    {
        Observe();
        lock (_gate) return Monotonic - _steppedAt <= milliseconds;
    }

    /// <summary>Reads the time. Called for every pong, so that a step is seen even if it is soon undone.</summary>
    public void Observe()
    {
        long step;
        lock (_gate) step = Measure();
        if (step != 0) Stepped?.Invoke(step);
    }

    /// <returns>The size of the step since the last reading; 0 if there was none.</returns>
    private long Measure()
    {
        // The monotonic clock is read on both sides, so that a pause of this thread does not look like a step.
        var before = Monotonic;
        var median = time.Median;
        var after = Monotonic;
        if (!median.IsKnown) return 0;
        var least = median.Earliest - after;
        var most = median.Latest - before;

        var drift = (after - _observedAt) / DriftPeriod;
        _observedAt = after;
        _leastLead = Math.Max(_leastLead - drift, least);
        _mostLead = Math.Min(_mostLead + drift, most);
        var contradiction = (long)(_leastLead - _mostLead);
        if (contradiction <= ClockCheck.Tolerance) return 0;

        var isForward = least > _mostLead;
        _leastLead = least;
        _mostLead = most;
        _steppedAt = after;
        return isForward ? contradiction : -contradiction;
    }
}
