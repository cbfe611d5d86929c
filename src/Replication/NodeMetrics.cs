using System.Diagnostics.Metrics;
using OrleansKv.Replication.Peers;
using OrleansKv.Replication.Replicas;
using OrleansKv.Replication.Transactions;
using OrleansKv.Replication.Watching;
using OrleansKv.Storage;

namespace OrleansKv.Replication;

/// <summary>What a node measures about itself. docs/metrics.md says what each value means.</summary>
internal static class NodeMetrics
{
    public const string MeterName = "OrleansKv";

    private const string Queue = "orleanskv.queue";

    /// <summary>
    /// Registers instruments for counts that the node keeps anyway. They are read only when metrics are collected.
    /// </summary>
    internal static void Observe(
        Meter meter, BaseServices services, Replica replica, WatchHub watches, PeerLinks links,
        Coordinator transactions)
    {
        meter.CreateObservableCounter(
            "orleanskv.rounds", services.Rounds.Read, "{round}", "Round trips of this node to the replicas.");
        meter.CreateObservableCounter(
            "orleanskv.reads", services.Rounds.ReadGets, "{get}",
            "Linearizable gets that this node received, by whether the grain of the key answered.");
        meter.CreateObservableCounter(
            "orleanskv.transaction.attempts", services.Executions.ReadEnds, "{attempt}",
            "Attempts of this node at transactions that take locks.");
        meter.CreateObservableCounter(
            "orleanskv.transaction.waits", () => services.Executions.Waits, "{operation}",
            "Operations that have waited at this node for the lock of a transaction.");
        meter.CreateObservableGauge(
            "orleanskv.retries.noted", () => services.RetryLog.Count, "{change}",
            "Changes that clients have retried within five minutes, as far as this node has read the retry log.");
        meter.CreateObservableCounter(
            "orleanskv.retries.refused", () => services.RetryLog.Refused, "{request}",
            "Retries that this node has refused because the retry log was full.");
        meter.CreateObservableUpDownCounter<int>(
            "orleanskv.queue.length",
            () =>
            [
                new(replica.Waiting, new KeyValuePair<string, object?>(Queue, "commits")),
                new(replica.Rows.Reads.Count + replica.Scans.Count, new KeyValuePair<string, object?>(Queue, "reads")),
                new(services.Waiting.Count, new KeyValuePair<string, object?>(Queue, "operations")),
                new(transactions.Queued, new KeyValuePair<string, object?>(Queue, "transactions")),
                new(transactions.Slots.Users, new KeyValuePair<string, object?>(Queue, "slots")),
            ],
            "{request}", "What waits in the queues of this node.");
        meter.CreateObservableUpDownCounter(
            "orleanskv.peer.requests",
            () => links.All.Select(link => new Measurement<int>(
                link.Pending, new KeyValuePair<string, object?>("orleanskv.node", link.Node.ToString()))),
            "{request}", "Requests that the peer has not answered yet.");
        meter.CreateObservableUpDownCounter(
            "orleanskv.watchers", () => watches.Count, "{watcher}", "Open watches.");
        meter.CreateObservableCounter(
            "orleanskv.watch.wakes", () => watches.Wakes, "{wake}", "Times that a watch was woken.");
        meter.CreateObservableCounter(
            "orleanskv.watch.pages", () => watches.PagesRead, "{page}", "Pages of older changes read for watches.");
        meter.CreateObservableUpDownCounter(
            "orleanskv.snapshots", () => replica.Snapshots.Count, "{snapshot}",
            "Snapshots that are kept for backups and listings.");
    }

    internal static void Observe(Meter meter, BackgroundWork background) => meter.CreateObservableGauge(
        "orleanskv.erasing.backlog", () => background.ErasingBacklog, "{change}",
        "Changes older than the grace period that this node has not searched for deleted keys yet.");

    /// <param name="tombstones">Returns the number of tombstones, or null if they have not been counted yet.</param>
    internal static void Observe(Meter meter, RocksStore store, Func<long?> tombstones)
    {
        meter.CreateObservableGauge(
            "orleanskv.disk.free", () => store.Use.FreeBytes, "By", "Free space on the disk of the store.");
        meter.CreateObservableGauge(
            "orleanskv.disk.size", () => store.Use.DiskBytes, "By", "Size of the disk of the store.");
        meter.CreateObservableGauge<long>(
            "orleanskv.store.tombstones", () => tombstones() is { } count ? [new(count)] : [], "{key}",
            "Deleted keys on the disk that are not erased yet.");
    }
}

/// <summary>
/// Publishes the status of GET /_/cluster as gauges. The status is computed once each time that metrics are collected.
/// </summary>
internal sealed class StatusMetrics
{
    private const string Node = "orleanskv.node";
    private const string State = "orleanskv.state";

    /// <summary>
    /// How long a computed status is reused. The gauges of one collection are read within a few milliseconds.
    /// </summary>
    private static readonly TimeSpan Fresh = TimeSpan.FromMilliseconds(100);

    private static readonly string[] PeerStates = ["up", "suspected", "unreachable", "not a voter", "joining"];

    private readonly Meter _meter;
    private readonly IClusterView _view;
    private readonly TimeProvider _time;
    private volatile Snapshot? _last;

    public StatusMetrics(Meter meter, IClusterView view, TimeProvider time)
    {
        _meter = meter;
        _view = view;
        _time = time;
        AddNode();
        AddPeers();
        AddVoters();
        AddChecks();
    }

    private ClusterStatus Status
    {
        get
        {
            if (_last is { } last && _time.GetElapsedTime(last.At) < Fresh) return last.Status;
            var status = _view.Status;
            _last = new(status, _time.GetTimestamp());
            return status;
        }
    }

    private void AddNode()
    {
        Gauge("orleanskv.node.ready", null, "1: the node serves reads and writes.", s => Flag(s.Ready));
        Gauge(
            "orleanskv.silo.up", null, "1: requests go through grains.",
            s => s.Silo == "none" ? null : Flag(s.Silo == "up"));
        Gauge("orleanskv.store.size", "By", "Size of the files of the store.", s => Self(s)?.DiskBytes);
        Gauge("orleanskv.store.keys", "{key}", "Keys that have a value.", s => Self(s)?.Keys);
        Gauge("orleanskv.store.application_keys", "{key}", "Keys of applications.", s => s.ApplicationKeys);
        Gauge("orleanskv.disk.full", null, "1: the node refuses values.", s => Flag(Self(s)?.DiskFull == true));
        Gauge(
            "orleanskv.certificate.remaining", "s", "Time until the certificate of the node expires.",
            s => s.CertificateExpires is { } expires ? (expires - _time.GetUtcNow()).TotalSeconds : null);
    }

    private void AddPeers()
    {
        OfNodes("orleanskv.node.voter", null, "1: the node has a vote.", _ => true, node => Flag(node.Voter));
        _meter.CreateObservableGauge(
            "orleanskv.node.slow",
            () => from node in Status.Nodes
                  select new Measurement<double>(
                      Flag(node.Slow is not null), new(Node, node.Node), new("orleanskv.reason", node.Slow ?? "")),
            null, "1: the node is much slower than the others, and owns no keys.");
        OfNodes(
            "orleanskv.clock.offset", "s", "By how much a clock is ahead of the median.", _ => true,
            node => node.ClockOffsetSeconds);
        OfNodes(
            "orleanskv.peer.lag", "{change}", "Changes of the peer that this node has not examined yet.", IsPeer,
            node => node.Lag);
        OfNodes(
            "orleanskv.peer.silence", "s", "How long the peer has left a request unanswered.", IsPeer,
            node => node.SilentSeconds);
        _meter.CreateObservableGauge(
            "orleanskv.peer.state",
            () => from node in Status.Nodes
                  where IsPeer(node)
                  from state in PeerStates
                  select new Measurement<int>(node.State == state ? 1 : 0, new(Node, node.Node), new(State, state)),
            null, "1: the peer is in this state.");
    }

    private void AddVoters()
    {
        Gauge("orleanskv.cluster.voters", "{node}", "Nodes that vote.", s => s.Voters?.Count);
        Gauge("orleanskv.node.removed", null, "1: the node was removed from the cluster.", s => Flag(s.Removed));
        Gauge(
            "orleanskv.cluster_file.ignored", null, "1: the node cannot use its cluster file.",
            s => Flag(s.FileProblem is not null));
        _meter.CreateObservableGauge<double>(
            "orleanskv.change.progress",
            () => Status.Change is { } change
                ? [new(change.Progress ?? 0, new KeyValuePair<string, object?>("orleanskv.step", change.Step))]
                : [],
            null, "How much of the current step of a change of nodes is done, 0 to 1.");
    }

    private void AddChecks()
    {
        Gauge("orleanskv.backup.age", "s", "Time since the last backup of the cluster.", s => Age(s.Backup?.Last));
        Gauge("orleanskv.backup.overdue", null, "1: backups have stopped.", s => Flag(s.Backup?.Overdue == true));
        Gauge(
            "orleanskv.backup.failed", null, "1: the last automatic backup of the node failed.",
            s => Flag(s.Backup?.Schedule?.Problem is not null));
        Gauge("orleanskv.scrub.age", "s", "Time since the last scrub ended.", s => Age(s.Scrub?.LastEnd));
        Gauge(
            "orleanskv.scrub.failed", null, "1: the last scrub was not completed.",
            s => s.Scrub?.LastEnd is null ? null : Flag(s.Scrub.LastProblem is not null));
        Gauge(
            "orleanskv.verification.age", "s", "Time since the last comparison of all replicas ended.",
            s => Age(s.Verification?.Ended));
        Gauge(
            "orleanskv.verification.failed", null, "1: the last comparison was not completed.",
            s => s.Verification?.Ended is null ? null : Flag(s.Verification.Problem is not null));
        Gauge(
            "orleanskv.verification.differences", "{key}", "Keys that differed between the replicas.",
            s => s.Verification?.Different);
    }

    private void Gauge(string name, string? unit, string description, Func<ClusterStatus, double?> read) =>
        _meter.CreateObservableGauge<double>(
            name, () => read(Status) is { } value ? [new(value)] : [], unit, description);

    private void OfNodes(
        string name, string? unit, string description, Predicate<NodeStatus> which, Func<NodeStatus, double?> read) =>
        _meter.CreateObservableGauge(
            name,
            () => from node in Status.Nodes
                  where which(node)
                  let value = read(node)
                  where value is not null
                  select new Measurement<double>(value.Value, new KeyValuePair<string, object?>(Node, node.Node)),
            unit, description);

    private double? Age(DateTimeOffset? end) => end is { } at ? (_time.GetUtcNow() - at).TotalSeconds : null;

    private static NodeStatus? Self(ClusterStatus status) => status.Nodes.FirstOrDefault(node => !IsPeer(node));

    private static bool IsPeer(NodeStatus node) => node.State != "self";

    private static double Flag(bool value) => value ? 1 : 0;

    private sealed record Snapshot(ClusterStatus Status, long At);
}
