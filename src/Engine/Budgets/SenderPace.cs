namespace OrleansKv.Engine;

/// <summary>
/// Detects a client that stalls in the middle of a request, which ties up memory. The client gets a timeout for each
/// <see cref="EngineLimits.SentAtATime"/> bytes.
/// </summary>
/// <param name="hasUnreadBytes">Whether the client has sent bytes that the node has not read yet.</param>
internal sealed class SenderPace(TimeProvider time, Func<bool> hasUnreadBytes)
{
    /// <summary>When the current timeout began; null if none is running.</summary>
    private long? _since;
    private long _bytes;

    public void Received(long bytes)
    {
        if ((_bytes += bytes) >= EngineLimits.SentAtATime) Restart();
    }

    /// <summary>Gives the client a full timeout, from the next wait.</summary>
    public void Restart() => (_since, _bytes) = (null, 0);

    /// <returns>True if the read has ended, successfully or not; false if the client is too slow.</returns>
    public async ValueTask<bool> WaitAsync(Task read, TimeSpan timeout)
    {
        while (true)
        {
            var left = timeout - time.GetElapsedTime(_since ??= time.GetTimestamp());
            if (left > TimeSpan.Zero)
                await read.WaitAsync(left, time).ConfigureAwait(
                    ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
            if (read.IsCompleted) return true;
            if (!hasUnreadBytes()) return false;
            Restart(); // the node is behind, not the client
        }
    }
}
