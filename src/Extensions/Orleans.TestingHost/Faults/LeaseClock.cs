using System.Collections.Concurrent;

namespace OrleansKv.TestingHost.Faults;

/// <summary>The clock of one lease. It runs with the holder's clock, and can also jump ahead.</summary>
internal sealed class LeaseClock(TimeProvider holder) : TimeProvider
{
    /// <summary>The timers that are armed, with the timestamps at which they are due.</summary>
    private readonly ConcurrentDictionary<LeaseTimer, long> _armed = [];
    private long _skipped;

    public override long TimestampFrequency => holder.TimestampFrequency;

    public override long GetTimestamp() => holder.GetTimestamp() + Volatile.Read(ref _skipped);

    /// <remarks>A lease has no periodic timers, and tolerates one that fires twice.</remarks>
    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
    {
        var timer = new LeaseTimer(this, holder, () => callback(state));
        timer.Change(dueTime, period);
        return timer;
    }

    /// <summary>
    /// Moves this clock ahead. Timers that become due fire before the call returns, and the others are rescheduled.
    /// </summary>
    public void Advance(TimeSpan time)
    {
        Interlocked.Add(ref _skipped, UnitsOf(time));
        foreach (var (timer, due) in _armed.ToArray())
        {
            var left = GetElapsedTime(GetTimestamp(), due);
            if (left > TimeSpan.Zero) timer.Change(left, Timeout.InfiniteTimeSpan);
            else timer.Fire();
        }
    }

    private long UnitsOf(TimeSpan time) => (long)(time.TotalSeconds * TimestampFrequency);

    private sealed class LeaseTimer : ITimer
    {
        private readonly LeaseClock _clock;
        private readonly Action _callback;
        private readonly ITimer _inner;

        public LeaseTimer(LeaseClock clock, TimeProvider holder, Action callback)
        {
            _clock = clock;
            _callback = callback;
            _inner = holder.CreateTimer(_ => Fire(), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        }

        public void Fire()
        {
            if (Disarm()) _callback();
        }

        public bool Change(TimeSpan dueTime, TimeSpan period)
        {
            if (dueTime == Timeout.InfiniteTimeSpan) Disarm();
            else _clock._armed[this] = _clock.GetTimestamp() + _clock.UnitsOf(dueTime);
            return _inner.Change(dueTime, period);
        }

        public void Dispose()
        {
            Disarm();
            _inner.Dispose();
        }

        public ValueTask DisposeAsync()
        {
            Dispose();
            return ValueTask.CompletedTask;
        }

        private bool Disarm() => _clock._armed.TryRemove(this, out _);
    }
}
