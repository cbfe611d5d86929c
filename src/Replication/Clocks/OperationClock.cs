namespace OrleansKv.Replication.Clocks;

/// <summary>Deadlines and pauses, in milliseconds on the monotonic clock of this process.</summary>
internal sealed class OperationClock(TimeProvider time, ReplicationTiming timing)
{
    private readonly long _started = time.GetTimestamp();

    /// <summary>The clocks and timers of this machine.</summary>
    public TimeProvider Time => time;

    public ReplicationTiming Timing => timing;

    public long Now => (long)time.GetElapsedTime(_started).TotalMilliseconds;

    /// <summary>The deadline of an operation that starts now.</summary>
    public Deadline Deadline => new(Now + timing.Operation);

    /// <summary>The deadline of a round that starts now.</summary>
    public Deadline RoundEnd => new(Now + timing.Round);

    /// <summary>The deadline of an operation that may take the given milliseconds; null if no time is left.</summary>
    public Deadline? DeadlineIn(long left) => left > 0 ? new(Now + Math.Min(left, timing.Operation)) : null;

    /// <summary>The milliseconds that are left; negative once the deadline has passed.</summary>
    public long Until(Deadline deadline) => deadline.Milliseconds - Now;

    public bool IsPast(Deadline deadline) => Until(deadline) <= 0;

    /// <summary>Starts a timer that calls back just after the deadline. Dispose the timer to cancel the call.</summary>
    internal ITimer At(Deadline deadline, Action passed) => time.CreateTimer(
        static call => ((Action)call!)(), passed, TimeSpan.FromMilliseconds(Math.Max(0, Until(deadline)) + 1),
        Timeout.InfiniteTimeSpan);

    /// <inheritdoc cref="SharedTick.PauseAsync"/>
    internal Task PauseAsync(int milliseconds, CancellationToken cancellation) =>
        SharedTick.PauseAsync(milliseconds, time, cancellation);
}
