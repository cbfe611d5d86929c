using Microsoft.Extensions.Logging;
using OrleansKv.Embedded;
using OrleansKv.Engine;
using OrleansKv.Hosting;
using OrleansKv.Hosting.Options;
using OrleansKv.Replication;
using OrleansKv.Replication.Peers;
using OrleansKv.Replication.Replicas;
using OrleansKv.Storage;

namespace OrleansKv.TestingHost.Nodes;

/// <summary>A cluster of one node, with the real replica and engine, but without a disk or a network.</summary>
internal sealed class MemoryNode : ILocalEngine, IAsyncDisposable
{
    private readonly ReplicaHost _replica;
    private volatile Exception? _failure;
    private int _isClosed;

    public MemoryNode(ILoggerFactory logs)
    {
        var id = NodeId.Parse("A");
        var nodes = new Dictionary<NodeId, NodeAddress> { [id] = new("memory:0", "memory:0") };
        // The timeouts are long, so that a busy machine or a breakpoint does not fail a test.
        var options = new NodeOptions(id, "", nodes, new(Operation: 30_000, Round: 30_000, Suspicion: 60_000));
#pragma warning disable RS0030 // the id of a disk that no other node knows
        var disk = new MemoryStore(id, Guid.NewGuid());
#pragma warning restore RS0030
        _replica = NodeEnvironment.NewReplica(
            options, disk, logs, Waits.Time, e => _failure ??= e, noVote: null, new Machine());
        Engine = NodeEnvironment.NewEngine(_replica, new());
    }

    public StoreEngine Engine { get; }

    public ClusterStatus Status => _replica.Status;

    public bool IsStranded => IsClosed;

    public bool IsClosed => Volatile.Read(ref _isClosed) != 0;

    /// <summary>Returns when the node serves.</summary>
    public async Task StartAsync()
    {
        await _replica.StartAsync();
        await Waits.UntilAsync(Missing, pause: TimeSpan.FromMilliseconds(1));

        string? Missing() => _failure is { } failure
            ? throw new InvalidOperationException($"The node in memory has failed: {failure.Message}", failure)
            : _replica.IsReady ? null : "the node in memory to be ready";
    }

    public async ValueTask DisposeAsync()
    {
        if (Interlocked.Exchange(ref _isClosed, 1) != 0) return;
        Engine.Dispose();
        await _replica.DisposeAsync();
    }

    private sealed class Machine : INodeEnvironment, IPeerServer
    {
        public IWriterThread Thread(string name) => new WriterThread(name);

        public void Offload(Action work) => ThreadPool.UnsafeQueueUserWorkItem(_ => work(), null);

        public IPeerTransport Transport(NodeId peer, string address) =>
            throw new NotSupportedException("A node in memory has no peers.");

        public IPeerServer Server(ILocalNode self, ILoggerFactory logs) => this;

        public Task StartAsync() => Task.CompletedTask;

        public ValueTask DisposeAsync() => ValueTask.CompletedTask;
    }
}
