namespace OrleansKv.Replication.Clocks;

/// <summary>
/// The time of day when the silo was built, plus the time elapsed since: it does not follow changes of the wall
/// clock.
/// </summary>
/// <remarks>
/// Orleans schedules the collection of idle activations by the time of day, and refuses a time before its last
/// collection. After a clock was set back by more than the idle age, every activation failed with an
/// <see cref="ArgumentException"/> until the clock had caught up.
/// </remarks>
public sealed class MonotonicTime(TimeProvider clock) : TimeProvider
{
    private readonly DateTimeOffset _start = clock.GetUtcNow();
    private readonly long _began = clock.GetTimestamp();

    public override long TimestampFrequency => clock.TimestampFrequency;

    public override DateTimeOffset GetUtcNow() => _start + clock.GetElapsedTime(_began);

    public override long GetTimestamp() => clock.GetTimestamp();

    public override ITimer CreateTimer(
        TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
        clock.CreateTimer(callback, state, dueTime, period);
}

/// <summary>
/// Notices that this process did not run for a while: it was stopped by a signal, or its container was paused. The
/// changes that waited in its sockets may be as old, and their senders may have repeated them elsewhere (rule R17).
/// </summary>
public sealed class PauseDetector(TimeProvider time)
{
    /// <summary>
    /// Shorter than the clients of this project wait for an answer, and longer than a busy machine delays a tick.
    /// </summary>
    private static readonly TimeSpan Longest = TimeSpan.FromSeconds(5);

    /// <summary>After it, the sockets have been read.</summary>
    private static readonly TimeSpan Aftermath = TimeSpan.FromSeconds(2);

    private long _ticked;
    private long _resumed;

    /// <summary>Whether it has just resumed.</summary>
    public bool HasResumed => IsLate || (Volatile.Read(ref _resumed) is not 0 and var at
        && time.GetElapsedTime(at) < Aftermath);

    private bool IsLate => Volatile.Read(ref _ticked) is not 0 and var at && time.GetElapsedTime(at) > Longest;

    /// <summary>Called once a second.</summary>
    internal void Tick()
    {
        var now = time.GetTimestamp();
        if (IsLate) Volatile.Write(ref _resumed, now);
        Volatile.Write(ref _ticked, now);
    }
}
