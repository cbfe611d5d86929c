namespace OrleansKv.Replication.CatchUp;

/// <summary>
/// Estimates how fast catch-up fills a new disk. Only the last few seconds count, because the slow start of a copy does
/// not predict the rest.
/// </summary>
internal sealed class FillRate(TimeProvider time)
{
    private const int Samples = 4;

    private readonly Queue<(long At, long Records)> _samples = new();

    /// <summary>Samples the number of records copied so far. Called about once a second.</summary>
    public void Note(long records)
    {
        if (records == 0) return;
        lock (_samples)
        {
            _samples.Enqueue((time.GetTimestamp(), records));
            if (_samples.Count > Samples) _samples.Dequeue();
        }
    }

    /// <summary>Estimates the seconds needed to copy the remaining records.</summary>
    /// <returns>Null until records have arrived for a second, and while none arrive.</returns>
    public double? SecondsFor(long? left, long records)
    {
        lock (_samples)
            return _samples.Count > 1 && _samples.Peek() is var (at, before) && records > before
                ? left * time.GetElapsedTime(at).TotalSeconds / (records - before)
                : null;
    }
}
