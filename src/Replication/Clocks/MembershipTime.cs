namespace OrleansKv.Replication.Clocks;

/// <summary>The clock of Orleans' membership, whose timers fire together with the node's own.</summary>
/// <remarks>
/// They fire up to 100 ms late. Orleans samples the thread pool ten times a second; those samples are taken at the
/// ticks, too, and each is usually up to 200 ms before the moment at which Orleans counts it as late. So it notices
/// only stalls that are longer than that.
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

    /// <summary>
    /// Takes Orleans' sample at each short tick. A periodic timer of the runtime would drift away from them.
    /// </summary>
    private sealed class SharedTimer : ITimer
    {
        private readonly TimeProvider _clock;
        private readonly ITimer _timer;

        /// <summary>The tick of the last sample, in the milliseconds of <see cref="SharedTick.Now"/>.</summary>
        private long _sampled;

        public SharedTimer(TimerCallback sample, object? state, TimeProvider clock)
        {
            _clock = clock;
            _timer = clock.CreateTimer(
                _ => Fire(sample, state), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
            // The last tick counts as missed, because Orleans may have begun its first period before it.
            var tick = LastTick();
            _sampled = tick - SharedTick.Short;
            FireAfter(tick);
        }

        public bool Change(TimeSpan dueTime, TimeSpan period) => throw new NotSupportedException();

        public void Dispose() => _timer.Dispose();

        public ValueTask DisposeAsync() => _timer.DisposeAsync();

        private void Fire(TimerCallback sample, object? state)
        {
            var due = _sampled + SharedTick.Short;
            // A timer may fire early. Each further sample of a tick would hide another 100 ms of every later stall.
            var tick = _sampled = Math.Max(due, LastTick());
            // After a missed tick, Orleans may expect its next sample before the next tick, and so all later ones.
            // It would take that for a lasting stall, in which it counts no failed probe: a silo that hangs would
            // never be evicted. A second sample moves what it expects past the next tick. Orleans ignores one with the
            // timestamp of the previous sample, so the timer is set between the two.
            if (tick > due) sample(state);
            FireAfter(tick);
            sample(state);
        }

        private long LastTick() => SharedTick.Now(_clock) / SharedTick.Short * SharedTick.Short;

        private void FireAfter(long tick) => _timer.Change(
            TimeSpan.FromMilliseconds(Math.Max(0, tick + SharedTick.Short - SharedTick.Now(_clock))),
            Timeout.InfiniteTimeSpan);
    }
}
