namespace OrleansKv.Engine;

/// <summary>Distinguishes a client that reads its responses slowly from one that has stopped reading.</summary>
/// <remarks>
/// Progress is measured by the bytes that the client has acknowledged. A pending flush proves nothing: Linux wakes a
/// sender only when a third of the socket's buffer is free, and that buffer grows to 4 MiB. TCP_NOTSENT_LOWAT is no
/// alternative, because responses that the kernel could have absorbed would then hold the node's memory.
/// </remarks>
internal sealed class ReaderPace(Admission admission, LimitOptions limits, TimeProvider time)
{
    private static readonly TimeSpan CheckInterval = TimeSpan.FromSeconds(2);

    /// <summary>
    /// Waits for a flush as long as the client keeps reading. Within each <see cref="Admission.SendTimeout"/>, the
    /// client must read at the minimum rate, or read a whole chunk if its response holds a scarce resource.
    /// </summary>
    /// <param name="acknowledged">
    /// Returns the bytes that the client has acknowledged so far, or zero if that is unknown. The flush itself must
    /// then complete in time.
    /// </param>
    /// <param name="isScarce">Whether the response holds memory or a permit that others may soon need.</param>
    /// <returns>True if the flush has ended, successfully or not; false if the client must be disconnected.</returns>
    public async Task<bool> WaitAsync(Task flush, Func<long> acknowledged, Func<bool> isScarce)
    {
        while (!flush.IsCompleted)
        {
            var mustHurry = isScarce();
            var timeout = admission.SendTimeout(mustHurry);
            var atMinRate = (long)(timeout.TotalSeconds * limits.MinBytesPerSecond);
            var goal = acknowledged()
                + (mustHurry ? EngineLimits.SentAtATime : Math.Min(atMinRate, EngineLimits.SentAtATime));
            var start = time.GetTimestamp();
            while (true)
            {
                await flush.WaitAsync(timeout < CheckInterval ? timeout : CheckInterval, time).ConfigureAwait(
                    ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);

                // The clock is read first, so that a pause of this process cannot count against the client.
                var isOver = time.GetElapsedTime(start) >= timeout;
                if (flush.IsCompleted || acknowledged() >= goal) break;
                if (isOver) return false;
            }
        }
        return true;
    }
}
