namespace OrleansKv.Replication.Clocks;

/// <summary>
/// Detects steps (jumps forward or back) in the store's time by comparing it with the monotonic clock (rule R148). Two
/// readings of the store's time cannot be compared if a step lies between them. Thread-safe.
/// </summary>
internal sealed class ClockSteps(StoreTime time, ReplicationTiming timing)
{
    /// <summary>
    /// The allowed clock drift, as one millisecond in this many. Drift within that rate never counts as a step.
    /// </summary>
    private const double DriftPeriod = 5000;

    private readonly Lock _gate = new();
    private readonly RecentLeads _recent = new();

    /// <summary>
    /// Lower and upper bounds on how far the store's time is ahead of the monotonic clock, from all readings since the
    /// last step. With only the last reading, many small steps would go unnoticed.
    /// </summary>
    private double _leastLead = double.MinValue;
    private double _mostLead = double.MaxValue;
    private long _observedAt;
    private long? _steppedAt;
    private long _lastSize;
    private volatile int _stepsBack;

    /// <summary>The reading that this node saved before it restarted; null if there is none.</summary>
    private SavedReading? _saved;

    /// <summary>When this process first knew the store's time.</summary>
    private long? _firstReadAt;

    /// <summary>Raised with the size of each step in milliseconds, which is negative for a step back.</summary>
    public event Action<long>? Stepped;

    /// <summary>
    /// How many times the store's time has jumped backward. Due times that were computed before such a jump are too
    /// late.
    /// </summary>
    public int StepsBack => _stepsBack;

    /// <summary>The last jump of the store's time that this process saw; null if there was none.</summary>
    public TimeStep? Last
    {
        get
        {
            lock (_gate)
                return _lastSize != 0 && _steppedAt is { } at
                    ? new(_lastSize / 1000.0, (Monotonic - at) / 1000.0)
                    : null;
        }
    }

    private long Monotonic => time.Uptime;

    /// <summary>Continues from the reading of an earlier process. Called before the first observation.</summary>
    public void Restore(SavedReading? saved)
    {
        _saved = saved;
        _steppedAt = Monotonic - saved?.SinceStep;
    }

    /// <returns>The reading to save for the next start; null while the store's time is unknown.</returns>
    public SavedReading? ToSave()
    {
        var median = time.Median;
        var now = Monotonic;
        Observe();
        if (!median.IsKnown) return null;
        // A step during the last downtime still matters if the node restarts again while clients retry.
        var earliest = Math.Min(median.Earliest, EarliestWithoutDowntime(timing.Grace));
        lock (_gate) return new(earliest, now, Monotonic - _steppedAt);
    }

    /// <summary>
    /// A lower bound of the store's time that leaves out this node's last downtime, during which the clocks may have
    /// jumped forward unseen (rule R149). The downtime counts if the monotonic clock confirms it, or it ended more than
    /// the given milliseconds ago.
    /// </summary>
    public long EarliestWithoutDowntime(long milliseconds)
    {
        var earliest = time.Median.Earliest;
        var now = Monotonic;
        long watched;
        lock (_gate) watched = now - _firstReadAt ?? 0;
        if (_saved is not { } saved || watched > milliseconds) return earliest;

        // If only the process has restarted, the monotonic clock confirms the downtime, so retries are unaffected.
        var elapsed = now - saved.Uptime;
        var unexplained = Math.Abs(earliest - saved.Time - elapsed);
        if (elapsed >= 0 && unexplained <= ClockCheck.Tolerance + (elapsed / DriftPeriod)) return earliest;
        return Math.Min(earliest, saved.Time + watched);
    }

    /// <summary>
    /// Checks the time now, and returns whether it has jumped within the given number of milliseconds. A step that
    /// has built up slowly counts only if enough of it lies within that time.
    /// </summary>
    public bool HasSteppedWithin(long milliseconds)
    {
        Observe();
        lock (_gate) return Monotonic - _steppedAt <= milliseconds && !_recent.AreSteadySince(Monotonic - milliseconds);
    }

    /// <summary>
    /// Checks whether the store's time has jumped. Called for every pong, so that a jump is seen even if it is soon
    /// undone.
    /// </summary>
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
        _recent.Add(after, least, most);

        if (_firstReadAt is null)
        {
            // However long the node was down, the time must not be earlier than when it stopped.
            _firstReadAt = _observedAt = after;
            if (_saved is { } saved) _leastLead = saved.Time - after;
        }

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
        _lastSize = isForward ? contradiction : -contradiction;
        if (!isForward) _stepsBack++;
        return _lastSize;
    }
}
