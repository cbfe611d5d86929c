using HdrHistogram;

namespace OrleansKv.Load;

/// <summary>Counts of latencies in microseconds, in buckets that are less than 1% wide.</summary>
/// <remarks>Not thread-safe: each client has its own, and they are added up at the end.</remarks>
public sealed class Histogram
{
    private readonly LongHistogram _counts = new(TimeSpan.MicrosecondsPerDay, numberOfSignificantValueDigits: 2);

    public long Count => _counts.TotalCount;

    /// <summary>Microseconds, exactly.</summary>
    public long Max { get; private set; }

    public void Record(long microseconds)
    {
        _counts.RecordValue(Math.Max(0, microseconds));
        Max = Math.Max(Max, microseconds);
    }

    public void Add(Histogram other)
    {
        _counts.Add(other._counts);
        Max = Math.Max(Max, other.Max);
    }

    /// <param name="fraction">0.99 for the 99th percentile.</param>
    /// <returns>Milliseconds: the upper edge of the bucket it lies in; 0 when nothing was recorded.</returns>
    public double Milliseconds(double fraction) =>
        Count == 0 ? 0 : Math.Min(_counts.GetValueAtPercentile(100 * fraction), Max) / 1000.0;
}
