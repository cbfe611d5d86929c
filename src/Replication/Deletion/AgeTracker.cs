using OrleansKv.Replication.Clocks;

namespace OrleansKv.Replication.Deletion;

/// <summary>
/// Samples a growing change number over time, so that the age of a row is known without a timestamp in the row.
/// </summary>
/// <param name="age">The age, in milliseconds, at which a change counts as aged.</param>
internal sealed class AgeTracker(OperationClock clock, long age)
{
    /// <summary>
    /// The number of samples over the tracked age. With the default grace period that is about one a second, so rows
    /// are erased in small bursts.
    /// </summary>
    private const int Samples = 1000;

    private readonly Queue<(long At, long Change)> _samples = new();
    private long _nextSampleAt;
    private long _aged;

    /// <summary>The change number up to which all rows had reached the age at the last sample. Thread-safe.</summary>
    public long Aged => Volatile.Read(ref _aged);

    public void Sample(long change)
    {
        // The clock is read after the number. In the other order, a pause in between would make new rows look old.
        var now = clock.Now;
        if (now >= _nextSampleAt)
        {
            _samples.Enqueue((now, change));
            _nextSampleAt = now + Math.Max(1, age / Samples);
        }
        while (_samples.TryPeek(out var oldest) && now - oldest.At >= age)
            Volatile.Write(ref _aged, _samples.Dequeue().Change);
    }
}
