namespace OrleansKv.Replication.Replicas;

/// <summary>The durations of the latest disk operations of one kind. Thread-safe.</summary>
internal sealed class RecentDurations(int capacity)
{
    private readonly Queue<TimeSpan> _latest = new(capacity);
    private bool _hasNews;

    public void Add(TimeSpan duration)
    {
        lock (_latest)
        {
            if (_latest.Count == capacity) _latest.Dequeue();
            _latest.Enqueue(duration);
            _hasNews = true;
        }
    }

    /// <summary>
    /// Returns the median duration. Unlike the mean, it is not distorted by a few threads that waited for a core.
    /// </summary>
    /// <returns>Null if no duration was added since the last call.</returns>
    public TimeSpan? TakeMedian()
    {
        lock (_latest)
        {
            if (!_hasNews) return null;
            _hasNews = false;
            return _latest.Order().ElementAt(_latest.Count / 2);
        }
    }
}
