using OrleansKv.Replication.Operations;

namespace OrleansKv.Replication;

/// <summary>
/// The time of day by which keys expire (rule R46), for what judges an expiry outside of the replica. Everything else
/// is as on the machine.
/// </summary>
public sealed class StoreTime(ClusterContext cluster) : TimeProvider
{
    public override long TimestampFrequency => cluster.Time.TimestampFrequency;

    public override DateTimeOffset GetUtcNow() => DateTimeOffset.FromUnixTimeMilliseconds(cluster.Clock.Earliest);

    public override long GetTimestamp() => cluster.Time.GetTimestamp();

    public override ITimer CreateTimer(
        TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
        cluster.Time.CreateTimer(callback, state, dueTime, period);
}
