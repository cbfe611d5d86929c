namespace OrleansKv.Replication.Snapshots;

/// <summary>
/// Slows the snapshot listings of a node while clients keep its replica busy. The listings share one budget of time, so
/// ten of them cost the other clients no more than one does.
/// </summary>
internal sealed class ListingPace(TimeProvider time)
{
    /// <summary>
    /// The length of a pause, as a multiple of the time that reading took. Encoding and sending the keys takes about as
    /// long again as reading them.
    /// </summary>
    private const int RestFactor = 4;

    /// <summary>The most time that one read is charged. A read that took longer was mostly waiting.</summary>
    private static readonly TimeSpan LongestRead = TimeSpan.FromMilliseconds(20);

    /// <summary>The longest pause, so that many listings do not run into their timeouts.</summary>
    private static readonly TimeSpan LongestPause = TimeSpan.FromMilliseconds(500);

    private readonly Lock _gate = new();
    private readonly long _started = time.GetTimestamp();

    /// <summary>When the last of the pauses ends, as the time since <see cref="_started"/>.</summary>
    private TimeSpan _end;

    /// <summary>Pauses after a read, once the pauses of the other listings have ended.</summary>
    public Task RestAsync(TimeSpan worked)
    {
        TimeSpan pause;
        lock (_gate)
        {
            var now = time.GetElapsedTime(_started);
            var others = _end > now ? _end - now : TimeSpan.Zero;
            pause = Shorter(others + (RestFactor * Shorter(worked, LongestRead)), LongestPause);
            _end = now + pause;
        }
        return Task.Delay(pause, time);
    }

    private static TimeSpan Shorter(TimeSpan a, TimeSpan b) => a < b ? a : b;
}
