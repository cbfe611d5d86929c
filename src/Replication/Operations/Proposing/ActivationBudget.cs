using OrleansKv.Replication.Operations.Context;

namespace OrleansKv.Replication.Operations.Proposing;

/// <summary>
/// Limits how many idle keys get a grain for their first command, as a token bucket that holds one second's worth. An
/// activation costs more than a write, so a flood of idle keys is served without grains.
/// </summary>
internal sealed class ActivationBudget(ClusterContext cluster)
{
    /// <summary>The activations a second: more than interactive use needs, and a small part of a flood.</summary>
    public const int PerSecond = 100;

    /// <summary>
    /// The idle keys a second from which none gets a grain. Those grains would only evict each other.
    /// </summary>
    public const int FloodPerSecond = 333;

    private const int SecondMilliseconds = 1000;

    /// <summary>How long a flood may pause, in milliseconds, before it counts as over.</summary>
    private const int FloodGap = 200;

    /// <summary>When the idle keys so far would have passed at the rate of a flood. Lost updates do no harm.</summary>
    private long _demandUntil = long.MinValue;

    /// <summary>When the bucket will be full again, on <see cref="OperationClock.Now"/>.</summary>
    private long _fullAt = long.MinValue;

    public bool TryTake()
    {
        if (IsFlood()) return false;
        while (true)
        {
            var fullAt = Volatile.Read(ref _fullAt);
            var now = cluster.Clock.Now;
            var next = Math.Max(fullAt, now) + (SecondMilliseconds / PerSecond);
            if (next > now + SecondMilliseconds) return false;
            if (Interlocked.CompareExchange(ref _fullAt, next, fullAt) == fullAt) return true;
        }
    }

    /// <summary>Counts an idle key, and returns whether more than a second's worth of a flood has piled up.</summary>
    private bool IsFlood()
    {
        var now = cluster.Clock.Now;
        var backlog = Math.Max(_demandUntil, now) - now + (SecondMilliseconds / FloodPerSecond);
        _demandUntil = now + Math.Min(backlog, SecondMilliseconds + FloodGap);
        return backlog > SecondMilliseconds;
    }
}
