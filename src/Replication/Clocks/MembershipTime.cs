namespace OrleansKv.Replication.Clocks;

/// <summary>The clock of Orleans' membership, whose timers fire together with the node's own.</summary>
/// <remarks>
/// They fire up to 100 ms late. Orleans samples the thread pool ten times a second; those samples are taken at the
/// ticks, too, and each is up to 100 ms before the moment at which Orleans counts it as late. So it notices only stalls
/// that are longer than that.
/// <para>
/// Orleans' timers wait for a time of day, so this one does not follow steps: after a step back of an hour, no silo
/// would be probed for that hour.
/// </para>
/// </remarks>
public sealed class MembershipTime(TimeProvider clock) : TimeProvider
{
    private static readonly TimeSpan Sampling = TimeSpan.FromMilliseconds(SharedTick.Short);

    private readonly MonotonicTime _steady = new(clock);

    public override long TimestampFrequency => clock.TimestampFrequency;

    public override DateTimeOffset GetUtcNow() => _steady.GetUtcNow();

    public override long GetTimestamp() => clock.GetTimestamp();

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
    {
        if (period == Sampling) return new SharedTimer(callback, state, clock);
        if (dueTime >= Sampling) dueTime = SharedTick.After(dueTime, clock);
        return clock.CreateTimer(callback, state, dueTime, period);
    }

    /// <summary>Fires at each short tick. A periodic timer of the runtime would drift away from them.</summary>
    private sealed class SharedTimer : ITimer
    {
        private readonly TimeProvider _clock;
        private readonly ITimer _timer;

        public SharedTimer(TimerCallback callback, object? state, TimeProvider clock)
        {
            _clock = clock;
            _timer = clock.CreateTimer(
                _ =>
                {
                    Start();
                    callback(state);
                },
                null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
            Start();
        }

        public bool Change(TimeSpan dueTime, TimeSpan period) => throw new NotSupportedException();

        public void Dispose() => _timer.Dispose();

        public ValueTask DisposeAsync() => _timer.DisposeAsync();

        private void Start() => _timer.Change(SharedTick.After(TimeSpan.Zero, _clock), Timeout.InfiniteTimeSpan);
    }
}
