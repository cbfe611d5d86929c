namespace OrleansKv.Replication.Replicas;

/// <summary>
/// Measures the large values that pass through a replica. Pings queue behind them, and they load the nodes unevenly, so
/// the delay that they cause is no sign of a slow node (rule R157).
/// </summary>
internal sealed class LargeTraffic
{
    private const int LargeBytes = 32 * 1024;

    /// <summary>The bytes that even a saturated node handles in a microsecond.</summary>
    private const int SlowestRate = 5;

    private long _bytes;
    private long _explained;

    public void Add(Value? value)
    {
        if (value is { Bytes.Length: >= LargeBytes and var bytes }) Interlocked.Add(ref _bytes, bytes);
    }

    /// <summary>
    /// Estimates the delay, in microseconds, caused by the values since the last call. The estimate decays over a few
    /// calls, since other nodes may still be working on them.
    /// </summary>
    public long TakeExplainedDelay(long max) =>
        _explained = Math.Clamp(Interlocked.Exchange(ref _bytes, 0) / SlowestRate, _explained * 3 / 4, max);
}
