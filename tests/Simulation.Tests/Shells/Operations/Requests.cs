using OrleansKv.Replication;

namespace OrleansKv.Simulation;

/// <summary>What a front end and a client add to a change, for scenarios that call a host directly.</summary>
internal static class Requests
{
    /// <summary>The stamp of a request that reaches the host now.</summary>
    public static Arrival Arrive(this ReplicaHost host) => Arrival.Now(host.Clock.Time);

    /// <summary>The change with a time to live.</summary>
    public static Change Lasting(this Change change, long milliseconds) =>
        change with { TimeToLive = TimeSpan.FromMilliseconds(milliseconds) };

    /// <summary>The change as its client sends it again, so many milliseconds after the first attempt.</summary>
    public static Change RetriedAfter(this Change change, long milliseconds) =>
        change with { RepeatAge = TimeSpan.FromMilliseconds(milliseconds) };
}
