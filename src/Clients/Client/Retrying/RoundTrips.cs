namespace OrleansKv.Client.Retrying;

/// <summary>The durations of the latest attempts in a <see cref="SendWindow"/>. Not thread-safe.</summary>
internal sealed class RoundTrips
{
    /// <summary>Enough to outvote a few slow attempts, and few enough to follow a change quickly.</summary>
    private const int Kept = 15;

    private readonly TimeSpan[] _latest = new TimeSpan[Kept];
    private long _count;

    /// <summary>The median duration; zero before the first attempt has ended.</summary>
    public TimeSpan Median
    {
        get
        {
            if (_count == 0) return TimeSpan.Zero;
            Span<TimeSpan> sorted = stackalloc TimeSpan[(int)Math.Min(_count, Kept)];
            _latest.AsSpan(0, sorted.Length).CopyTo(sorted);
            sorted.Sort();
            return sorted[sorted.Length / 2];
        }
    }

    public void Add(TimeSpan took) => _latest[_count++ % Kept] = took;
}
