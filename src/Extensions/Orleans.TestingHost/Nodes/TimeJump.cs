using OrleansKv.Replication.Peers;
using OrleansKv.Storage;
using OrleansKv.TestingHost.Faults;

namespace OrleansKv.TestingHost.Nodes;

/// <summary>Advances the store's time, and waits until the nodes act on the new time.</summary>
internal static class TimeJump
{
    /// <summary>
    /// A margin for clock uncertainty, so that a jump by exactly a time to live expires the key. A time to live starts
    /// at the latest time that the clocks may show, and ends by the earliest.
    /// </summary>
    private static readonly TimeSpan Uncertainty = TimeSpan.FromMilliseconds(100);

    /// <param name="serving">The nodes that have a majority. Others learn the time when they are connected.</param>
    public static async Task RunAsync(ClusterClock clock, TimeSpan time, IReadOnlyList<TestNode> serving)
    {
        clock.PauseWrites();
        try
        {
            await Waits.UntilAsync(() => clock.HasActiveWrites ? "the writes in flight to end" : null);
            clock.Advance(time);
            var target = (Waits.Time.GetUtcNow() + clock.Lead + Uncertainty).ToUnixTimeMilliseconds();
            foreach (var node in serving)
                await Waits.UntilAsync(() => HasReached(node, target) ? null : $"{node.Id} to measure the clocks");
            foreach (var node in serving) await ExpireAsync(node);
            foreach (var node in serving) node.Engine.Claims.WakeAll();
        }
        finally
        {
            clock.ResumeWrites();
        }
    }

    private static bool HasReached(TestNode node, long unixTime) => node.Host.Replicas.Links.OfType<PeerLink>()
        .Where(link => link.IsConnected).All(link => link.Clock?.Earliest >= unixTime);

    /// <summary>
    /// Reads the expired keys, which makes the store delete them. Until then, they would still satisfy conditions.
    /// </summary>
    private static Task ExpireAsync(TestNode node)
    {
        var disk = node.Host.Replica.Store;
        var overdue = ReplicaComparison.KeysOf(disk).Where(key =>
            key.IsBackedUp() && disk.Read(key)?.Entry is { } entry && node.Host.StoreTime.IsDue(entry));
        return Parallel.ForEachAsync(
            overdue.ToArray(), new ParallelOptions { MaxDegreeOfParallelism = BatchSchedule.Concurrent },
            async (key, stop) => (await node.Host.Store.GetAsync(key, Consistency.Linearizable, stop)).OrThrow());
    }
}
