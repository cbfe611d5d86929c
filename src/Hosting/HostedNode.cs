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
/// A node in this process: its replica, its engine and its server for clients. The node program and the silo of an
/// application both open it, add what is their own, and start it.
/// </summary>
internal sealed class HostedNode : IAsyncDisposable
{
    /// <summary>A backup folder that hangs, as a network share may, must not keep the node from stopping.</summary>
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
        Engine.Access.TrustsNode = TrustsNode;
        Backups = new(options, Replica, Engine, setup.Log);
        Http = setup.Hosts is { } hosts ? new(options, Replica, Engine, hosts, setup.Logs, setup.Log) : null;
    }

    public StoreIdentity Disk { get; }

    public ReplicaHost Replica { get; }

    public StoreEngine Engine { get; }

    public NodeBackups Backups { get; }

    /// <summary>Null if the node has no port for clients.</summary>
    public NodeHttp? Http { get; }

    /// <summary>The ports are checked first, so that a node that cannot listen does not modify its disk.</summary>
    /// <param name="openDisk">Calls <see cref="NodeDisk.OpenAsync"/>.</param>
    /// <exception cref="StartException">An address is in use, or the folder belongs to another cluster.</exception>
    /// <exception cref="StoreException">The folder cannot be used.</exception>
    public static async Task<HostedNode> OpenAsync(
        NodeSetup setup, Func<Task<(IAcceptorStore Store, string? NoVote)>> openDisk)
    {
        if (setup.Hosts is not null) setup.Options.Self.HttpListener.EnsureFree();
        setup.Options.Self.PeerListener.EnsureFree();
        var (disk, noVote) = await openDisk();
        return new(setup, disk, noVote);
    }

    /// <summary>Runs in the background, so it logs its own failures.</summary>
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

    /// <param name="measure">Adds the metrics, which must exist before the first operation.</param>
    /// <exception cref="StartException">It cannot listen.</exception>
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

    /// <summary>Uses the addresses of a cluster file that has changed.</summary>
    /// <param name="hosts">Further names by which clients call the nodes.</param>
    /// <returns>Why it cannot; null if it does.</returns>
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

    /// <summary>A node outside the cluster shows only its own status, and may not know the current voters.</summary>
    private bool TrustsNode(NodeId node) =>
        Replica.Members is var members && (members.Contains(node) || !IsVoter(members));
}

/// <summary>What the host of a node decides.</summary>
/// <param name="Log">For the lines about the node as a whole.</param>
/// <param name="Fatal">The node must end: its disk failed, or it is in the wrong cluster.</param>
internal sealed record NodeSetup(
    NodeOptions Options, ILoggerFactory Logs, ILogger Log, TimeProvider Time, Action<Exception> Fatal)
{
    public LimitOptions Limits { get; init; } = new();

    /// <summary>The threads and transports of the replica; null: a <see cref="NodeEnvironment"/>.</summary>
    public INodeEnvironment? Machine { get; init; }

    /// <summary>The names by which clients may call the node; null: it has no port for them.</summary>
    public AllowedHosts? Hosts { get; init; }

    /// <summary>The secret of an admin token, which is created if the cluster never had a token.</summary>
    public string? FirstToken { get; init; }
}
