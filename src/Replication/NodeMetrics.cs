using System.Collections.Immutable;
using System.Diagnostics.Metrics;
using OrleansKv.Replication.Operations;
using OrleansKv.Replication.Peers;
using OrleansKv.Replication.Replicas;
using OrleansKv.Replication.Watching;
using OrleansKv.Storage;

namespace OrleansKv.Replication;

/// <summary>What a node measures about itself. docs/metrics.md says what each value means.</summary>
public static class NodeMetrics
{
    /// <summary>The meter of all of it.</summary>
    public const string MeterName = "OrleansKv";

    private const string Queue = "orleanskv.queue";

    /// <summary>Adds what is counted anyway and read only when it is collected.</summary>
    internal static void Observe(
        Meter meter, ClusterContext cluster, Replica replica, WatchHub watches, ImmutableArray<PeerLink> links)
    {
        meter.CreateObservableCounter(
            "orleanskv.rounds", cluster.Rounds.Read, "{round}", "Round trips of this node to the replicas.");
        meter.CreateObservableUpDownCounter<int>(
            "orleanskv.queue.length",
            () =>
            [
                new(replica.Waiting, new KeyValuePair<string, object?>(Queue, "commits")),
                new(cluster.Waiting.Count, new KeyValuePair<string, object?>(Queue, "operations")),
            ],
            "{request}", "What waits in the queues of this node.");
        meter.CreateObservableUpDownCounter(
            "orleanskv.peer.requests",
            () => links.Select(link => new Measurement<int>(
                link.Pending, new KeyValuePair<string, object?>("orleanskv.node", link.Node.ToString()))),
            "{request}", "Requests that the peer has not answered yet.");
        meter.CreateObservableUpDownCounter(
            "orleanskv.watchers", () => watches.Count, "{watcher}", "Open watches.");
    }

    /// <param name="tombstones">Null: not counted yet.</param>
    internal static void Observe(Meter meter, RocksStore store, Func<long?> tombstones)
    {
        meter.CreateObservableGauge(
            "orleanskv.disk.free", () => store.Use.FreeBytes, "By", "Free space on the disk of the store.");
        meter.CreateObservableGauge(
            "orleanskv.disk.size", () => store.Use.DiskBytes, "By", "Size of the disk of the store.");
        meter.CreateObservableGauge<long>(
            "orleanskv.store.tombstones", () => tombstones() is { } count ? [new(count)] : [], "{key}",
            "Deleted keys on the disk, as counted by the last scrub.");
    }
}
