using Microsoft.Extensions.Logging.Abstractions;
using Orleans.Hosting;
using OrleansKv.Replication.Clocks;

namespace OrleansKv.Cluster.Tests.Membership;

/// <summary>
/// Orleans' own detector of stalls, on <see cref="MembershipTime"/>. Orleans does not count a failed probe if the
/// detector reports a stall during a quarter of it. So a stall that is invented keeps a hung silo in the cluster, and
/// one that is hidden can evict a healthy silo.
/// </summary>
public sealed class StallDetectionTests
{
    private static readonly int[] Phases = [.. Enumerable.Range(0, 100)];

    [Theory, InlineData(40), InlineData(110), InlineData(150), InlineData(199), InlineData(730), InlineData(5020)]
    public void A_stall_that_is_over_leaves_no_trace(int stall) => Assert.All(Phases, phase =>
    {
        using var detector = new Detector(new(phase));
        detector.Run(ticks: 5);
        detector.Run(ticks: 1, lateBy: stall);
        Assert.Equal(0, detector.Run(ticks: 10));
    });

    [Fact]
    public void A_slow_start_leaves_no_trace() => Assert.All(Phases, phase =>
    {
        using var detector = new Detector(new(phase) { CreationTakes = 60 });
        detector.Run(ticks: 1);
        Assert.Equal(0, detector.Run(ticks: 10));
    });

    [Theory, InlineData(-4), InlineData(0), InlineData(150)]
    public void A_stall_is_noticed_after_many_timers_that_were_late_by(int milliseconds) => Assert.All(Phases, phase =>
    {
        using var detector = new Detector(new(phase));
        for (var i = 0; i < 50; i++)
        {
            detector.Run(ticks: 1, lateBy: milliseconds);
            detector.Run(ticks: 1);
        }
        Assert.InRange(detector.Run(ticks: 1, lateBy: 500), 299, 501);
    });

    /// <summary>Calls the detector by reflection, because Orleans does not export it.</summary>
    private sealed class Detector : IDisposable
    {
        private static readonly Type Type = typeof(ISiloBuilder).Assembly
            .GetType("Orleans.Runtime.MembershipService.ThreadPoolStallDetector", throwOnError: true)!;

        private readonly ManualClock _clock;
        private readonly IDisposable _detector;

        public Detector(ManualClock clock)
        {
            _clock = clock;
            var logger = Activator.CreateInstance(typeof(NullLogger<>).MakeGenericType(Type));
            var (period, retention) = (TimeSpan.FromMilliseconds(100), TimeSpan.FromMinutes(1));
            _detector = (IDisposable)Activator.CreateInstance(
                Type, logger, new MembershipTime(clock), period, retention)!;
        }

        /// <returns>The whole milliseconds of stall that Orleans saw meanwhile.</returns>
        public int Run(int ticks, int lateBy = 0)
        {
            var start = _clock.GetTimestamp();
            for (var i = 0; i < ticks; i++) _clock.Fire(lateBy);
            var stall = Type.GetMethod("GetStallDuration")!.Invoke(_detector, [start, _clock.GetTimestamp()]);
            return (int)((TimeSpan)stall!).TotalMilliseconds;
        }

        public void Dispose() => _detector.Dispose();
    }

    /// <summary>A clock with one timer, which fires as early or as late as the test says.</summary>
    /// <param name="phase">The milliseconds since the last tick, at the start.</param>
    private sealed class ManualClock(int phase) : TimeProvider, ITimer
    {
        private const long Millisecond = 1_000_000;

        private long _now = (1000 + phase) * Millisecond;
        private long _due;
        private Action? _callback;

        /// <summary>The milliseconds that pass while the timer is created.</summary>
        public int CreationTakes { get; init; }

        public override long TimestampFrequency => 1000 * Millisecond;

        /// <summary>Each reading takes a nanosecond, as no two readings of a real clock are equal.</summary>
        public override long GetTimestamp() => _now++;

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
        {
            _now += CreationTakes * Millisecond;
            _callback = () => callback(state);
            return this;
        }

        public bool Change(TimeSpan dueTime, TimeSpan period)
        {
            _due = _now + ((long)dueTime.TotalMilliseconds * Millisecond);
            return true;
        }

        public void Fire(int lateBy)
        {
            _now = Math.Max(_now, _due + (lateBy * Millisecond));
            _callback?.Invoke();
        }

        public void Dispose() => _callback = null;

        public ValueTask DisposeAsync()
        {
            Dispose();
            return ValueTask.CompletedTask;
        }
    }
}
