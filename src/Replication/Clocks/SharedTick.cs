namespace OrleansKv.Replication.Clocks;

/// <summary>
/// Aligns the wake-ups of a node's background loops. An idle node spends its CPU time on waking threads, and ten loops
/// that wake together cost little more than one.
/// </summary>
internal static class SharedTick
{
    /// <summary>Milliseconds between short ticks. Every tick of the background loops falls on one of them.</summary>
    public const int Short = 100;

    /// <summary>Milliseconds between two shared ticks. Shorter pauses are not aligned.</summary>
    private const int Interval = 500;

    /// <summary>Milliseconds by which a timer may fire early without a second wake-up for the same tick.</summary>
    internal const int Slack = 20;

    /// <summary>A margin in milliseconds, because timers count whole milliseconds and may fire one early.</summary>
    private const int Rounding = 2;

    /// <summary>Shortens a pause to end at a shared tick. Pauses below the tick interval are unchanged.</summary>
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

    /// <summary>Lengthens a pause so that it ends together with other timers.</summary>
    /// <returns>A pause that ends at the first short tick after the end of the requested one.</returns>
    public static TimeSpan After(TimeSpan pause, TimeProvider time)
    {
        var now = Now(time);
        var end = (now + (long)pause.TotalMilliseconds + Rounding + Short) / Short * Short;
        return TimeSpan.FromMilliseconds(end - now);
    }

    /// <summary>The monotonic time in milliseconds. Each multiple of <see cref="Short"/> is a short tick.</summary>
    internal static long Now(TimeProvider time) => time.GetTimestamp() / (time.TimestampFrequency / 1000);
}
