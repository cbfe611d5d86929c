namespace OrleansKv.Cli.Backups;

/// <summary>Bounds the load of a backup: so many keys a second, where a long value counts as several keys.</summary>
internal sealed class Throttle(double keysPerSecond, TimeProvider time)
{
    /// <summary>Bytes of values that count as one more key.</summary>
    public const int KeyBytes = 16 * 1024;

    /// <summary>Seconds that later pages make up for after a slow one; a stall is no reason for a burst.</summary>
    private const double Slack = 1;

    /// <summary>In seconds: the nodes drop a snapshot that is unused for 30.</summary>
    private const double LongestPause = 20;

    private long _next = time.GetTimestamp();

    /// <summary>No page is a burst of more than 0.2 s.</summary>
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
