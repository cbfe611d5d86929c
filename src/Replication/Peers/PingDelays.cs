namespace OrleansKv.Replication.Peers;

/// <summary>
/// Measures how long a peer takes to answer pings. Pings queue behind other requests, so this reveals a congested link
/// or a throttled process, which the failure detector misses because replies still arrive. Thread-safe.
/// </summary>
internal sealed class PingDelays(TimeProvider time)
{
    /// <summary>When each unanswered ping was sent, oldest first. Also the lock for the other fields.</summary>
    private readonly List<long> _unanswered = [];
    private TimeSpan _sum;
    private int _ended;

    /// <summary>Records that a ping is being sent.</summary>
    /// <returns>The argument for <see cref="End"/>.</returns>
    public long Begin()
    {
        var now = time.GetTimestamp();
        lock (_unanswered) _unanswered.Add(now);
        return now;
    }

    /// <summary>Records that a ping was answered or has failed.</summary>
    public void End(long sentAt)
    {
        lock (_unanswered)
        {
            _unanswered.Remove(sentAt);
            _sum += time.GetElapsedTime(sentAt);
            _ended++;
        }
    }

    /// <summary>The mean delay since the last call, or the age of an unanswered ping if that is longer.</summary>
    public TimeSpan TakeSample()
    {
        lock (_unanswered)
        {
            var mean = _sum / Math.Max(1, _ended);
            var waiting = _unanswered is [var oldest, ..] ? time.GetElapsedTime(oldest) : TimeSpan.Zero;
            _sum = TimeSpan.Zero;
            _ended = 0;
            return mean > waiting ? mean : waiting;
        }
    }
}
