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

    private const int SecondMilliseconds = 1000;

    /// <summary>When the bucket will be full again, on <see cref="OperationClock.Now"/>.</summary>
    private long _fullAt = long.MinValue;

    public bool TryTake()
    {
        while (true)
        {
            var fullAt = Volatile.Read(ref _fullAt);
            var now = cluster.Clock.Now;
            var next = Math.Max(fullAt, now) + (SecondMilliseconds / PerSecond);
            if (next > now + SecondMilliseconds) return false;
            if (Interlocked.CompareExchange(ref _fullAt, next, fullAt) == fullAt) return true;
        }
    }
}
