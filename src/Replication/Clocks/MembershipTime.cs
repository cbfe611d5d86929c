namespace OrleansKv.Replication.Clocks;

/// <summary>The clock for Orleans' membership. It aligns Orleans' timers with the node's shared ticks.</summary>
/// <remarks>
/// Timers fire up to 100 ms late. Orleans samples the thread pool every 100 ms to detect stalls, and those samples are
/// aligned too. Each usually comes up to 200 ms before Orleans would count it as late, so Orleans notices only stalls
/// that are longer than that.
/// <para>
/// Orleans' timers wait for a time of day, so this clock ignores jumps of the system clock. Otherwise, after a jump
/// back by an hour, no silo would be probed for that hour.
/// </para>
/// </remarks>
internal sealed class MembershipTime(TimeProvider clock) : TimeProvider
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
    /// Runs Orleans' thread pool sample on every short shared tick. A periodic timer would drift away from the ticks.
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
            // Count each tick once, even if the timer fires early: every extra sample hides 100 ms of later stalls.
            var tick = _sampled = Math.Max(due, LastTick());
            // After a missed tick, Orleans may expect every later sample before its tick. It would see a permanent
            // stall and ignore failed probes, so a hung silo would never be evicted. An extra sample moves the expected
            // time past the next tick. The timer is set between the two samples, because Orleans ignores a sample with
            // the same timestamp as the previous one.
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
