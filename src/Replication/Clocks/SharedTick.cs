namespace OrleansKv.Replication.Clocks;

/// <summary>
/// Lets the background loops of a node wake at the same moments. An idle node spends its processor time on waking
/// threads, and ten loops that wake together cost little more than one.
/// </summary>
public static class SharedTick
{
    /// <summary>In milliseconds; a tick of the loops is one of these, too.</summary>
    public const int Short = 100;

    /// <summary>Milliseconds between two shared ticks. Shorter pauses are not aligned.</summary>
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

    /// <summary>Waits for an aligned pause. Returns immediately, without an exception, when canceled.</summary>
    internal static async Task PauseAsync(int milliseconds, TimeProvider time, CancellationToken cancellation) =>
        await Task.Delay(Align(milliseconds, time), time, cancellation)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);

    /// <returns>A pause that ends at the first short tick after the end of the requested one.</returns>
    public static TimeSpan After(TimeSpan pause, TimeProvider time)
    {
        var now = Now(time);
        var end = (now + (long)pause.TotalMilliseconds + Rounding + Short) / Short * Short;
        return TimeSpan.FromMilliseconds(end - now);
    }

    private static long Now(TimeProvider time) => time.GetTimestamp() / (time.TimestampFrequency / 1000);
}
