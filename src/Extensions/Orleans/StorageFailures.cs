using Microsoft.Extensions.Logging;

namespace OrleansKv.Providers;

/// <summary>
/// Logs the failed reads and writes of a grain storage, and slows down a grain that retries one. Orleans' event
/// sourcing swallows the exception and retries without a pause, so a state that is too large would occupy a processor
/// for good, unnoticed.
/// </summary>
internal sealed class StorageFailures(ILogger logger, TimeProvider time)
{
    /// <summary>
    /// The most failing states that are tracked. The bound matters in an outage, when all states fail.
    /// </summary>
    private const int MaxKeys = 4096;

    private static readonly TimeSpan FirstPause = TimeSpan.FromMilliseconds(50);

    /// <summary>
    /// The longest retry delay. Added to a write's deadline, it stays well within Orleans' response timeout of 30 s.
    /// </summary>
    private static readonly TimeSpan LongestPause = TimeSpan.FromSeconds(5);

    /// <summary>
    /// The window for detecting a retry loop: a state is in one if its read or write fails again this soon after the
    /// retry delay.
    /// </summary>
    private static readonly TimeSpan Loop = TimeSpan.FromSeconds(1);

    private static readonly TimeSpan LogPause = TimeSpan.FromSeconds(10);

    private readonly Lock _gate = new();
    private readonly Dictionary<string, (long At, TimeSpan Pause)> _last = [];
    private long? _loggedAt;
    private int _count;

    /// <returns>How long the grain must wait for the exception.</returns>
    public TimeSpan Note(string key, Exception failure)
    {
        lock (_gate)
        {
            _count++;
            if (_loggedAt is not { } logged || time.GetElapsedTime(logged) >= LogPause)
            {
                logger.StorageFailed(key, _count, failure.Message);
                (_loggedAt, _count) = (time.GetTimestamp(), 0);
            }
            var pause = _last.TryGetValue(key, out var last) && time.GetElapsedTime(last.At) < last.Pause + Loop
                ? TimeSpan.FromTicks(Math.Clamp(2 * last.Pause.Ticks, FirstPause.Ticks, LongestPause.Ticks))
                : TimeSpan.Zero;
            if (_last.Count >= MaxKeys) _last.Clear();
            _last[key] = (time.GetTimestamp(), pause);
            return pause;
        }
    }

    public async Task NoteAsync(string key, Exception failure, CancellationToken cancellation) =>
        await Task.Delay(Note(key, failure), time, cancellation)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
}
