using Microsoft.Extensions.Logging;
using OrleansKv.Api;
using OrleansKv.Consensus;
using OrleansKv.Engine;
using OrleansKv.Hosting.Backups;
using OrleansKv.Hosting.Network;
using OrleansKv.Hosting.Options;
using OrleansKv.Replication;
using OrleansKv.Storage;

namespace OrleansKv.Hosting;

/// <summary>
/// A node in this process: its replica, its engine and its server for clients. Both the standalone server and an
/// embedding application open it, add their own parts, and start it.
/// </summary>
internal sealed class HostedNode : IAsyncDisposable
{
    /// <summary>
    /// How long a stopping node waits for a backup to end. A backup folder that hangs, as a network share may, must not
    /// keep the node from stopping.
    /// </summary>
    private static readonly TimeSpan BackupStop = TimeSpan.FromSeconds(2);

    private readonly NodeSetup _setup;
    private readonly CancellationTokenSource _stop = new();
    private CertificateMonitor? _certificates;
    private Task _backingUp = Task.CompletedTask;

    private HostedNode(NodeSetup setup, IAcceptorStore disk, string? noVote)
    {
        var options = setup.Options;
        (_setup, Disk) = (setup, disk.Identity);
        Replica = NodeEnvironment.NewReplica(options, disk, setup.Logs, setup.Time, setup.Fatal, noVote, setup.Machine);
        Engine = NodeEnvironment.NewEngine(
            Replica, setup.Limits, setup.Logs.CreateLogger(AuditLog.Category),
            hasTokens: options.Certificates is not null);
        Engine.Admission.Warn = refused => Log.Overloaded(setup.Log, options.Node, refused);
        Engine.Access.TrustsNode = TrustsNode;
        Backups = new(options, Replica, Engine, setup.Log);
        Http = setup.Hosts is { } hosts ? new(options, Replica, Engine, hosts, setup.Logs, setup.Log) : null;
    }

    public StoreIdentity Disk { get; }

    public ReplicaHost Replica { get; }

    public StoreEngine Engine { get; }

    public NodeBackups Backups { get; }

    /// <summary>The HTTP server for clients; null if the node has no port for them.</summary>
    public NodeHttp? Http { get; }

    /// <summary>
    /// Opens the node without starting it. The ports are checked first, so that a node that cannot listen does not
    /// modify its disk.
    /// </summary>
    /// <param name="openDisk">Calls <see cref="NodeDisk.OpenAsync"/>.</param>
    /// <exception cref="StartException">An address is in use, or the folder belongs to another cluster.</exception>
    /// <exception cref="StoreException">The folder cannot be used.</exception>
    public static async Task<HostedNode> OpenAsync(
        NodeSetup setup, Func<Task<(IAcceptorStore Store, string? NoVote)>> openDisk)
    {
        if (setup.Hosts is not null) setup.Options.Self.HttpListener.EnsureFree();
        setup.Options.Self.PeerListener.EnsureFree();
        if (MemoryLimit.HeapBytes < MemoryLimit.NeededHeapBytes)
            Log.LittleMemory(setup.Log, setup.Options.Node, MemoryLimit.HeapBytes >> 20);
        var (disk, noVote) = await openDisk();
        return new(setup, disk, noVote);
    }

    /// <summary>
    /// Creates the cluster's first admin token, if it never had one. It runs in the background, so it logs its own
    /// failures.
    /// </summary>
    public static async Task CreateFirstTokenAsync(
        string token, ISystemStore store, ILogger log, TimeProvider time, CancellationToken stop)
    {
        try
        {
            if (await FirstToken.CreateAsync(store, token, time, stop)) Log.FirstTokenCreated(log, FirstToken.Name);
        }
        catch (Exception e)
        {
            Log.FirstTokenFailed(log, e, FirstToken.Name, e.Message);
        }
    }

    /// <summary>Starts the replica, the backups and the HTTP server.</summary>
    /// <param name="measure">Adds the metrics, which must exist before the first operation.</param>
    /// <exception cref="StartException">The node cannot listen on one of its addresses.</exception>
    public async Task StartAsync(ReplicaView view, Action measure, CancellationToken cancellation)
    {
        var (options, log, time) = (_setup.Options, _setup.Log, _setup.Time);
        Http?.Build(view);
        measure();
        if (options.Certificates is { } own) _certificates = new(options.Node, own, log, time);
        cancellation.ThrowIfCancellationRequested();
        await Replica.StartAsync();
        _backingUp = Task.Run(() => Backups.RunAsync(_stop.Token), CancellationToken.None);
        if (Http is null) return;
        await Http.StartAsync(cancellation);
        if (_setup.FirstToken is { } token)
            _ = CreateFirstTokenAsync(token, Replica.SystemKeys, log, time, _stop.Token);
    }

    /// <summary>Applies the node addresses from a changed cluster file.</summary>
    /// <param name="hosts">Further names by which clients call the nodes.</param>
    /// <returns>The reason why the addresses were rejected; otherwise null.</returns>
    public string? SetNodes(IReadOnlyDictionary<NodeId, NodeAddress> nodes, IEnumerable<string> hosts)
    {
        // A node outside the cluster has no use for a file that no longer lists it.
        if (!nodes.ContainsKey(_setup.Options.Node) && !IsVoter(Replica.Members)) return null;
        if (Replica.SetNodes((_setup.Options with { Nodes = nodes }).Replica.Nodes) is { } refusal) return refusal;
        _setup.Hosts?.Update(nodes.Values.Select(node => node.Http), hosts);
        return null;
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _backingUp.WaitAsync(BackupStop, _setup.Time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _certificates?.Dispose();
        if (Http is not null) await Http.DisposeAsync();
        Engine.Dispose();
        await Replica.DisposeAsync();
        _stop.Dispose();
    }

    private bool IsVoter(NodeSet members) => members.Contains(_setup.Options.Node);

    /// <summary>
    /// Whether a node's certificate grants access: only a voter's does. If this node is not a voter itself, it trusts
    /// all nodes, since it may not know the voters and serves only its own status.
    /// </summary>
    private bool TrustsNode(NodeId node) =>
        Replica.Members is var members && (members.Contains(node) || !IsVoter(members));
}

/// <summary>The settings and services that a host supplies to its node.</summary>
/// <param name="Log">The logger for messages about the node as a whole.</param>
/// <param name="Fatal">Called when the node must end: its disk failed, or it is in the wrong cluster.</param>
internal sealed record NodeSetup(
    NodeOptions Options, ILoggerFactory Logs, ILogger Log, TimeProvider Time, Action<Exception> Fatal)
{
    public LimitOptions Limits { get; init; } = new();

    /// <summary>
    /// The threads and transports of the replica; null for the default <see cref="NodeEnvironment"/>.
    /// </summary>
    public INodeEnvironment? Machine { get; init; }

    /// <summary>The names by which clients may call the node; null if it has no port for clients.</summary>
    public AllowedHosts? Hosts { get; init; }

    /// <summary>The secret of an admin token, which is created if the cluster never had a token.</summary>
    public string? FirstToken { get; init; }
}
