using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using OrleansKv.Consensus;
using OrleansKv.Hosting;
using OrleansKv.Hosting.Options;
using OrleansKv.Replication.Clocks;
using OrleansKv.Replication.Peers;
using OrleansKv.Replication.Replicas;
using OrleansKv.Replication.Support;
using OrleansKv.Storage;
using OrleansKv.TestKit.Stores;

namespace OrleansKv.Replication.Hosts;

/// <summary>
/// Nodes of one process with stores in memory and real peer streams on free ports of this machine.
/// </summary>
internal sealed class HostCluster : IAsyncDisposable
{
    /// <summary>Frequent catch-up, and long timeouts for a busy machine.</summary>
    public static readonly ReplicationTiming Quick = new(
        Operation: 8000, Round: 3000, Ping: 20, Suspicion: 6000, CatchUp: 30)
    {
        IdlePing = 100,
    };

    /// <summary>For tests that look at exact rows or terms, which a repair or an erasure would change.</summary>
    public static readonly ReplicationTiming Undisturbed = Quick with { CatchUp = 3_600_000, Grace = 3_600_000 };

    private readonly Dictionary<NodeId, NodeAddress> _addresses;

    public HostCluster(params string[] names)
        : this(FeatureLevel.Latest, names)
    {
    }

    /// <param name="fromLevel">The feature level of the disks, for tests of an upgrade.</param>
    public HostCluster(int fromLevel, params string[] names)
    {
        _addresses = names.ToDictionary(
            NodeId.Parse, _ => new NodeAddress("127.0.0.1:1", FreePorts.NextAddress()));
        foreach (var name in names) Disks[name] = new(NodeId.Parse(name), Guid.NewGuid()) { Level = fromLevel };
    }

    public ReplicationTiming Timing { get; init; } = Quick;

    public DiskOptions? Disk { get; set; }

    /// <summary>Wraps the transport of each node to each peer.</summary>
    public Func<NodeId, IPeerTransport, IPeerTransport> Wire { get; init; } = (_, transport) => transport;

    public Dictionary<string, MemoryStore> Disks { get; } = [];

    /// <summary>Stores that a test can block, in front of the disks of the nodes that have one.</summary>
    public Dictionary<string, GatedStore> Gates { get; } = [];

    public Dictionary<string, ReplicaHost> Hosts { get; } = [];

    public ConcurrentQueue<Exception> Fatal { get; } = [];

    public ReplicaHost this[string name] => Hosts[name];

    public string PeerAddress(string name) => _addresses[NodeId.Parse(name)].Peer;

    public static Task<HostCluster> FormedAsync(params string[] names) => FormedAsync(Quick, names);

    public static async Task<HostCluster> FormedAsync(ReplicationTiming timing, params string[] names)
    {
        var cluster = new HostCluster(names) { Timing = timing };
        await cluster.FormAsync();
        return cluster;
    }

    public async Task FormAsync()
    {
        foreach (var name in Disks.Keys) await StartAsync(name);
        await ReadyAsync([.. Disks.Keys]);
        await AllVoteAsync();
        if (Timing.CatchUp == Quick.CatchUp) await SharesPreparedAsync();
    }

    /// <summary>A key that the node owns while A, B and C are up.</summary>
    public static Key KeyOwnedBy(string node) => Key.From(Enumerable.Range(0, 100).Select(i => $"k{i}")
        .First(key => Rendezvous.Owner(key, NodeSet.First(3).ToArray()) == NodeId.Parse(node)));

    public async Task StartAsync(string name, string? noVote = null)
    {
        var options = new NodeOptions(NodeId.Parse(name), "", _addresses, Timing, Disk);
        IAcceptorStore disk = Gates.TryGetValue(name, out var gate) ? gate : Disks[name];
        var host = new ReplicaHost(
            options.Replica, disk, NullLoggerFactory.Instance, TimeProvider.System, Fatal.Enqueue,
            noVote, seed: 1, new Wired(new NodeEnvironment(options), Wire));
        Hosts[name] = host;
        await host.StartAsync();
    }

    /// <summary>Stops a node in order; its disk is kept.</summary>
    public async Task StopAsync(string name)
    {
        Hosts.Remove(name, out var host);
        await host!.DisposeAsync();
        Disks[name] = Disks[name].Restart(); // a store that has ended is still the disk of the next life
    }

    /// <summary>Waits until the named nodes serve, and reach each other.</summary>
    public Task ReadyAsync(params string[] names) => Poll.UntilAsync(
        $"{string.Join(',', names)} are ready", () => names.All(name => this[name].IsReady
            && this[name].Status.Nodes.Where(n => names.Contains(n.Node)).All(n => n.State is "self" or "up")),
        state: () => string.Join('\n', names.Select(name => Describe(this[name]))) + string.Join('\n', Fatal));

    /// <param name="ttl">Milliseconds until the value expires; 0 never.</param>
    public async Task<Outcome> SetAsync(string at, string key, string text, int ttl = 0)
    {
        var store = this[at].Store;
        var expiresAt = ttl == 0 ? 0 : this[at].StoreTime.OwnUnixNow + ttl;
        var change = Change.Set(this[at].Ids.Next(), Bench.Text(text), expiresAt: expiresAt);
        return await store.ChangeAsync(Key.From(key), change, CancellationToken.None).AsTask().Soon();
    }

    public async Task<Outcome> DeleteAsync(string at, string key) => await this[at].Store
        .ChangeAsync(Key.From(key), Change.Delete(this[at].Ids.Next()), CancellationToken.None)
        .AsTask().Soon();

    /// <summary>Waits until every running replica holds the last write of these keys.</summary>
    public Task ReplicatedAsync(params IEnumerable<string> keys) =>
        Convergence.WaitAsync([.. Hosts.Values.Select(host => host.Replica.Store)], keys);

    /// <summary>The value; null when absent.</summary>
    public async Task<string?> GetAsync(
        string at, string key, Consistency consistency = Consistency.Linearizable)
    {
        var reading = this[at].Store.GetAsync(Key.From(key), consistency, CancellationToken.None);
        var read = await reading.AsTask().Soon();
        return read switch
        {
            ReadResult.Found found => System.Text.Encoding.UTF8.GetString(found.Value.Bytes.Span),
            ReadResult.Absent => null,
            _ => throw new InvalidOperationException(read.ToString()),
        };
    }

    /// <summary>Until then, the nodes may choose different owners for a key.</summary>
    private Task AllVoteAsync() => Poll.UntilAsync(
        "all vote", () => Hosts.Values.All(host => host.Replicas.Links.All(link => link.IsVoting)));

    /// <summary>
    /// The nodes prepare their shares just after the cluster has formed. A write that meets this may be refused by some
    /// replicas: then a blank may take its first revision, or a repair stores it again.
    /// </summary>
    private Task SharesPreparedAsync() => Poll.UntilAsync(
        "all have share terms", () => Hosts.Values.All(host => host.Services.OwnShare.Term is not null));

    private static string Describe(ReplicaHost host)
    {
        var status = host.Status;
        var peers = status.Nodes.Select(node => $"{node.Node} {node.State}");
        return $"{status.Node}: ready {host.IsReady}, {status.Problem ?? "no problem"}; {string.Join(", ", peers)}";
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var host in Hosts.Values) await host.DisposeAsync();
    }

    private sealed class Wired(INodeEnvironment real, Func<NodeId, IPeerTransport, IPeerTransport> wire)
        : INodeEnvironment
    {
        public IWriterThread Thread(string name) => real.Thread(name);

        public void Offload(Action work) => real.Offload(work);

        public IPeerServer Server(ILocalNode self, ILoggerFactory logs) => real.Server(self, logs);

        public IPeerTransport Transport(NodeId peer, string address) => wire(peer, real.Transport(peer, address));
    }
}
