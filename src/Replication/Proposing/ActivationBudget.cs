using OrleansKv.Replication.Clocks;

namespace OrleansKv.Replication.Proposing;

/// <summary>
/// Limits how many idle keys get a grain for their first command, as a token bucket that holds one second's worth. An
/// activation costs more than a write, so a flood of idle keys is served without grains.
/// </summary>
internal sealed class ActivationBudget(OperationClock clock)
{
    /// <summary>Activations per second: more than interactive use needs, but a small fraction of a flood.</summary>
    public const int PerSecond = 100;

    /// <summary>
    /// The rate of commands on idle keys that counts as a flood. No key then gets a grain, as they would only thrash.
    /// </summary>
    public const int FloodPerSecond = 333;

    private const int SecondMilliseconds = 1000;

    /// <summary>How long a flood may pause, in milliseconds, before it counts as over.</summary>
    private const int FloodGap = 200;

    /// <summary>When a leaky bucket of idle keys, draining at the flood rate, is empty. Races are harmless.</summary>
    private long _demandUntil = long.MinValue;

    /// <summary>When the bucket will be full again, on <see cref="OperationClock.Now"/>.</summary>
    private long _fullAt = long.MinValue;

    public bool TryTake()
    {
        if (IsFlood()) return false;
        while (true)
        {
            var fullAt = Volatile.Read(ref _fullAt);
            var now = clock.Now;
            var next = Math.Max(fullAt, now) + (SecondMilliseconds / PerSecond);
            if (next > now + SecondMilliseconds) return false;
            if (Interlocked.CompareExchange(ref _fullAt, next, fullAt) == fullAt) return true;
        }
    }

    /// <summary>Counts an idle key, and returns whether the leaky bucket now holds more than 1 s of them.</summary>
    private bool IsFlood()
    {
        var now = clock.Now;
        var backlog = Math.Max(_demandUntil, now) - now + (SecondMilliseconds / FloodPerSecond);
        _demandUntil = now + Math.Min(backlog, SecondMilliseconds + FloodGap);
        return backlog > SecondMilliseconds;
    }
}
