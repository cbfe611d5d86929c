namespace OrleansKv.Replication.Clocks;

/// <summary>
/// How far the store's time has been ahead of the monotonic clock in the last minute or so. Slewing eventually adds up
/// to a detected jump, but moves the clock little during one retry (rule R148). Not thread-safe.
/// </summary>
internal sealed class RecentLeads
{
    /// <summary>Readings within this many milliseconds are merged, to bound memory use.</summary>
    private const long PeriodLength = 500;

    /// <summary>Enough for a minute. Few retries are older, and for those every clock jump counts.</summary>
    private const int MaxPeriods = 120;

    private readonly List<Period> _periods = [];

    /// <summary>Records the bounds of the lead at a time of the monotonic clock, all in milliseconds.</summary>
    public void Add(long at, long least, long most)
    {
        if (_periods is [.., var last] && at - last.Start < PeriodLength)
        {
            _periods[^1] = new(last.Start, Math.Min(last.Least, least), Math.Max(last.Most, most));
            return;
        }
        if (_periods.Count == MaxPeriods) _periods.RemoveAt(0);
        _periods.Add(new(at, least, most));
    }

    /// <summary>
    /// Whether all readings since the given time, and one before it, lie within <see cref="ClockCheck.Tolerance"/>.
    /// </summary>
    public bool AreSteadySince(long since)
    {
        var least = long.MaxValue;
        var most = long.MinValue;
        for (var i = _periods.Count - 1; i >= 0; i--)
        {
            least = Math.Min(least, _periods[i].Least);
            most = Math.Max(most, _periods[i].Most);
            if (_periods[i].Start < since) return most - least <= ClockCheck.Tolerance;
        }
        return false;
    }

    private readonly record struct Period(long Start, long Least, long Most);
}
