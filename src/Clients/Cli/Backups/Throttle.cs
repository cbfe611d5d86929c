namespace OrleansKv.Cli.Backups;

/// <summary>Limits the rate of a backup in keys per second. A long value counts as several keys.</summary>
internal sealed class Throttle(double keysPerSecond, TimeProvider time)
{
    /// <summary>The number of value bytes that count as one extra key toward the rate limit.</summary>
    public const int KeyBytes = 16 * 1024;

    /// <summary>
    /// The most seconds of delay that later pages may make up for, so that a stall is not followed by a burst.
    /// </summary>
    private const double Slack = 1;

    /// <summary>
    /// The longest pause between pages, in seconds. Nodes drop a snapshot that is unused for 30 seconds.
    /// </summary>
    private const double LongestPause = 20;

    private long _next = time.GetTimestamp();

    /// <summary>The keys to request per page: 0.2 seconds' worth, to keep bursts short.</summary>
    public int PageKeys => Math.Clamp((int)(keysPerSecond / 5), 1, Limits.PageKeys);

    /// <summary>Waits until the next page may be read.</summary>
    /// <param name="keys">Keys that were read since the last call.</param>
    /// <param name="bytes">The size of the values of these keys.</param>
    public Task WaitAsync(int keys, long bytes, CancellationToken cancellation)
    {
        var now = time.GetTimestamp();
        var cost = Math.Min((keys + (bytes / KeyBytes)) / keysPerSecond, LongestPause);
        _next = Math.Max(now - Ticks(Slack), _next) + Ticks(cost);
        var left = time.GetElapsedTime(now, _next);
        return left > TimeSpan.Zero ? Task.Delay(left, time, cancellation) : Task.CompletedTask;
    }

    private long Ticks(double seconds) => (long)(seconds * time.TimestampFrequency);
}
