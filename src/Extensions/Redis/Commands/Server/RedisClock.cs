namespace OrleansKv.Redis.Commands;

/// <summary>
/// The microsecond clock behind TIME. Rate limiters use its readings as set members, so they must be unique, even
/// across nodes whose clocks differ. With n nodes, each uses every nth microsecond.
/// </summary>
internal sealed class RedisClock(RedisHosting hosting, IClusterView view, TimeProvider time)
{
    private const long Second = TimeSpan.MicrosecondsPerSecond;

    private readonly Lock _gate = new();
    private (long Second, int Rank, int Nodes) _share = (-1, 0, 1);
    private long _last;

    public long Next()
    {
        lock (_gate)
        {
            var now = (hosting.Now() * TimeSpan.MicrosecondsPerMillisecond) + time.GetUtcNow().Microsecond;
            if (_share.Second != now / Second && view.Status is var status)
                _share = (
                    now / Second, status.Nodes.Count(other => string.CompareOrdinal(other.Node, status.Node) < 0),
                    status.Nodes.Count(other => other.Node != status.Node) + 1);
            // If the clock was set back by more than a second, TIME follows it instead of standing still.
            _last = _last - now is >= 0 and < Second ? _last + 1 : now;
            while (_last % _share.Nodes != _share.Rank) _last++;
            return _last;
        }
    }
}
