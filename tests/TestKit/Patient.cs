using OrleansKv.Client;
using OrleansKv.Replication.Clocks;

namespace OrleansKv.TestKit;

/// <summary>
/// Settings for tests that are not about deadlines. With the product's defaults, a cold process on a busy machine may
/// answer that an operation timed out.
/// </summary>
internal static class Patient
{
    public static readonly ReplicationTiming Timing = new(Operation: 20_000, Round: 5000, Suspicion: 10_000);

    public static void WaitLong(this RetryPolicy retry) => retry.Deadline = retry.AttemptTimeout = Poll.Patience;
}

/// <summary>
/// For a client that is to reach its deadline by retrying. Only its pauses count as elapsed time, and a request is not
/// cut short however slowly a real server answers it.
/// </summary>
public sealed class PatientTime : TimeProvider
{
    private long _ticks = 1;

    public override long TimestampFrequency => TimeSpan.TicksPerSecond;

    public override long GetTimestamp() => Interlocked.Read(ref _ticks);

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
    {
        if (dueTime == Timeout.InfiniteTimeSpan) return base.CreateTimer(callback, state, dueTime, period);
        var end = GetTimestamp() + dueTime.Ticks;
        return base.CreateTimer(
            Ring, state, state is CancellationTokenSource ? dueTime + Poll.Patience : dueTime, period);

        void Ring(object? argument)
        {
            for (var now = GetTimestamp(); now < end; now = GetTimestamp())
                Interlocked.CompareExchange(ref _ticks, end, now);
            callback(argument);
        }
    }
}
