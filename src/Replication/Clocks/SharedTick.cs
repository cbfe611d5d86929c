namespace OrleansKv.Replication.Clocks;

/// <summary>
/// Lets the background loops of a node wake at the same moments. An idle node spends its processor time on waking
/// threads, and ten loops that wake together cost little more than one.
/// </summary>
public static class SharedTick
{
    /// <summary>In milliseconds; a tick of the loops is one of these, too.</summary>
    public const int Short = 100;

    /// <summary>In milliseconds. Shorter pauses are not aligned.</summary>
    private const int Interval = 500;

    /// <summary>A timer may fire a few milliseconds early; that must not cost a second wake-up.</summary>
    internal const int Slack = 20;

    /// <summary>In milliseconds: timers count whole ones, and may fire one early.</summary>
    private const int Rounding = 2;

    /// <returns>A pause that ends at the last tick before the end of the requested one.</returns>
    public static TimeSpan Align(int milliseconds, TimeProvider time)
    {
        if (milliseconds < Interval) return TimeSpan.FromMilliseconds(milliseconds);
        var now = Now(time);
        var end = (now + milliseconds + Slack) / Interval * Interval;
        return TimeSpan.FromMilliseconds(end - now);
    }

    /// <returns>A pause that ends at the first short tick after the end of the requested one.</returns>
    public static TimeSpan After(TimeSpan pause, TimeProvider time)
    {
        var now = Now(time);
        var end = (now + (long)pause.TotalMilliseconds + Rounding + Short) / Short * Short;
        return TimeSpan.FromMilliseconds(end - now);
    }

    private static long Now(TimeProvider time) => time.GetTimestamp() / (time.TimestampFrequency / 1000);
}

/// <summary>The clock of Orleans' membership, whose timers fire together with the node's own.</summary>
/// <remarks>
/// They fire up to 100 ms late. Orleans samples the thread pool ten times a second; those samples are taken at the
/// ticks, too, and each is up to 100 ms before the moment at which Orleans counts it as late. So it notices only stalls
/// that are longer than that.
/// </remarks>
public sealed class MembershipTime(TimeProvider clock) : TimeProvider
{
    private static readonly TimeSpan Sampling = TimeSpan.FromMilliseconds(SharedTick.Short);

    public override long TimestampFrequency => clock.TimestampFrequency;

    public override DateTimeOffset GetUtcNow() => clock.GetUtcNow();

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
