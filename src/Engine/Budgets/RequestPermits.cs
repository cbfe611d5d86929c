namespace OrleansKv.Engine;

/// <summary>
/// Limits the number of requests in progress. Beyond the limit there is a reserve for clients with few requests, so
/// that a client with thousands of connections does not shut them out.
/// </summary>
internal sealed class RequestPermits(LimitOptions limits)
{
    /// <summary>The identity under which urgent requests are counted when they exceed the limits.</summary>
    public static readonly ClientId Urgent = new(null, null, Instance: -1);

    private readonly Lock _gate = new();
    private readonly Holdings<ClientId> _clients = new();
    private int _count;

    public int Count => Volatile.Read(ref _count);

    private int Reserve => limits.MaxRequests / 4;

    /// <summary>A client with fewer requests than this in progress may use the reserve.</summary>
    private int Few => limits.MaxRequests / 16;

    public bool TryTake(ClientId client)
    {
        lock (_gate)
        {
            var excess = _count - limits.MaxRequests;
            if (excess >= 0 && (excess >= Reserve || _clients.Of(client) >= Few)) return false;
            Add(client, 1);
            return true;
        }
    }

    /// <summary>Counts a request toward the reserve of <see cref="Urgent"/> requests, if that has room.</summary>
    public bool TryTakeUrgent()
    {
        lock (_gate)
        {
            if (_clients.Of(Urgent) >= EngineLimits.UrgentRequests) return false;
            Add(Urgent, 1);
            return true;
        }
    }

    /// <summary>Counts a request that can no longer be refused, even beyond the limit.</summary>
    public void Take(ClientId client)
    {
        lock (_gate) Add(client, 1);
    }

    public void Return(ClientId client)
    {
        lock (_gate) Add(client, -1);
    }

    private void Add(ClientId client, int permits)
    {
        _count += permits;
        _clients.Add(client, permits);
    }
}
