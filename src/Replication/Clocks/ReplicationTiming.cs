namespace OrleansKv.Replication.Clocks;

/// <summary>A node's timeouts and intervals, in milliseconds.</summary>
/// <param name="Operation">
/// Longest duration of one operation; 100 to 30,000. Default 2,500: a client gets an answer within 3 s.
/// </param>
/// <param name="Round">Longest wait for a majority in one round; 10 to 30,000. Default 1,000.</param>
/// <param name="Ping">
/// Pause between pings while requests are being sent; 10 to 10,000. Default 200. An idle stream is pinged at half the
/// suspicion time, but at least every 10 s: the peer aborts a stream after 30 s without a ping.
/// </param>
/// <param name="Suspicion">
/// How long a peer may leave a request unanswered before it is suspected; at least three pings, at most 60,000. Default
/// 1,000: suspecting a peer that is only paused costs speed, not correctness.
/// </param>
/// <param name="Hedge">
/// How long a read waits for the first peer before it also asks the others; 1 to 10,000. Default 30.
/// </param>
/// <param name="CatchUp">Pause between two pulls of a peer's changes; 10 to 60,000. Default 1,000.</param>
/// <param name="Grace">
/// Age from which a tombstone may be erased, together with its operation ids; 1,000 to 86,400,000 (one day). Default
/// 600,000 (ten minutes): longer than clients retry.
/// </param>
/// <param name="Heartbeat">
/// How long a watch over HTTP is silent before it gets a heartbeat; 10 to 60,000. Default 10,000.
/// </param>
internal sealed record ReplicationTiming(
    [property: OptionRange(100, 30_000, "ms")] int Operation = 2500,
    [property: OptionRange(10, 30_000, "ms")] int Round = 1000,
    [property: OptionRange(10, ReplicationTiming.MaxPing, "ms")] int Ping = 200,
    [property: OptionRange(30, 60_000, "ms")] int Suspicion = 1000,
    [property: OptionRange(1, 10_000, "ms")] int Hedge = 30,
    [property: OptionRange(10, 60_000, "ms")] int CatchUp = 1000,
    [property: OptionRange(1000, 86_400_000, "ms")] int Grace = 600_000,
    [property: OptionRange(10, 60_000, "ms")] int Heartbeat = 10_000)
{
    /// <summary>The longest pause between two pings of any node, whatever its cluster file says.</summary>
    internal const int MaxPing = 10_000;

    /// <summary>Pause between pings while no request is sent; at most <see cref="MaxPing"/>.</summary>
    /// <remarks>Tests set it because they use a long suspicion time, but still need a peer's status soon.</remarks>
    internal int IdlePing { get => field > 0 ? field : Math.Max(Ping, Math.Min(Suspicion / 2, MaxPing)); init; }
}
