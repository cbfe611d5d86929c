using System.Data.Common;
using System.Net.Sockets;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using OrleansKv.Engine;
using OrleansKv.Grains;
using OrleansKv.Hosting.Options;
using OrleansKv.Replication;
using OrleansKv.Replication.Clocks;
using OrleansKv.Replication.Cluster;
using OrleansKv.Replication.Diagnostics;
using OrleansKv.Silo.Membership;

namespace OrleansKv.Silo;

/// <summary>
/// Keeps the node's silo running: starts it, retries what fails, and replaces a silo that was declared dead or has lost
/// its membership table. While no silo is up, the node serves without one, and other nodes own its keys.
/// </summary>
/// <param name="options">The silo's settings; null if the node runs without a silo.</param>
/// <param name="fatal">Ends the node, if its membership can never work as configured.</param>
/// <param name="startTimeout">How long a silo may take to start before the start is retried; null: 30 s.</param>
internal sealed class SiloRunner(
    ReplicaHost host, NodeOptions node, SiloSettings? options, ILoggerFactory logs, TimeProvider time,
    Action<Exception> fatal, TimeSpan? startTimeout = null)
    : IAsyncDisposable
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan RetryPause = TimeSpan.FromSeconds(2);

    /// <summary>
    /// The pause between start attempts while another store owns the membership table, which only an operator can
    /// resolve.
    /// </summary>
    private static readonly TimeSpan RefusedPause = TimeSpan.FromSeconds(20);

    /// <summary>
    /// How long a change of voters waits for a new node's silo to start, so that Orleans clients can use its gateway.
    /// </summary>
    private static readonly TimeSpan AwaitedStart = TimeSpan.FromSeconds(15);

    private readonly TimeSpan _startTimeout = startTimeout ?? TimeSpan.FromSeconds(30);

    private readonly ILogger _log = logs.CreateLogger<SiloRunner>();
    private readonly LogThrottle _downs = new(time);
    private readonly CancellationTokenSource _stop = new();
    private readonly StoreSilos _silos = new(node, time);
    private volatile IReadOnlyDictionary<NodeId, NodeAddress> _nodes = node.Nodes;
    private volatile SiloState _state = options is null ? SiloState.None : SiloState.Starting;
    private volatile string? _problem;
    private volatile string? _databaseProblem;
    private volatile IClusterMembershipService? _membership;
    private volatile bool _isCheckingMembership = options is not null;
    private Task _running = Task.CompletedTask;
    private bool _failedToJoin;

    public SiloState State => _state;

    /// <summary>
    /// Why the silo cannot start without an operator's help; null if nothing is wrong, or the failure may be temporary.
    /// </summary>
    public string? Problem => _problem;

    /// <summary>Whether the node may still exit because its membership database can never work.</summary>
    public bool IsCheckingMembership => _isCheckingMembership;

    /// <summary>Why the membership database cannot be used; null if it can, or if there is none.</summary>
    public string? DatabaseProblem => _databaseProblem;

    /// <summary>Adds the silos, their gateways and the owners of keys to a status.</summary>
    public ClusterStatus AddTo(ClusterStatus status) =>
        options is null ? status : status.WithSilos(host, _nodes, _membership?.CurrentSnapshot);

    /// <summary>Starts the silo in the background, and retries failures until disposed.</summary>
    /// <param name="view">The status of this node, as reported by the silo's grains.</param>
    public void Start(StoreEngine engine, IClusterView view)
    {
        if (options is null)
            Log.NoSilo(_log, node.Node);
        else
            _running = host.Loops.RunAsync("running its silo", _ => RunAsync(options, engine, view), _stop.Token);
    }

    /// <summary>Replaces the node addresses after the cluster file has changed.</summary>
    public void SetNodes(IReadOnlyDictionary<NodeId, NodeAddress> nodes) => _silos.Update(_nodes = nodes);

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _running;
        _stop.Dispose();
    }

    private async Task RunAsync(SiloSettings silo, StoreEngine engine, IClusterView view)
    {
        if (!await TryMembershipAsync(silo.Membership)) return;
        _isCheckingMembership = false;
        host.IsStarting = () => true;
        while (!host.IsReady && !_stop.IsCancellationRequested) await WaitAsync(Pause);
        var since = time.GetTimestamp();
        host.IsStarting = () => _state == SiloState.Starting && time.GetElapsedTime(since) < AwaitedStart;
        while (!_stop.IsCancellationRequested && !host.IsRemoved)
        {
            try
            {
                await RunSiloAsync(silo, engine, view);
            }
            catch (Exception e)
            {
                ReportDown(e);
            }
            MembershipSchema.CloseConnections(silo.Membership);
            await WaitAsync(_problem is null ? RetryPause : RefusedPause);
        }
    }

    /// <summary>
    /// Prepares the membership database as soon as the node starts, so that a wrong configuration is noticed before
    /// the other nodes are up. If the database does not answer, the node still serves.
    /// </summary>
    /// <returns>False if the configuration can never work, and the node is exiting.</returns>
    private async Task<bool> TryMembershipAsync(MembershipOptions membership)
    {
        try
        {
            await MembershipSchema.EnsureAsync(membership);
        }
        catch (StartException e)
        {
            fatal(e);
            return false;
        }
        catch (Exception e)
        {
            ReportDown(e);
        }
        return true;
    }

    private void ReportDown(Exception e)
    {
        if (_stop.IsCancellationRequested) return;
        (_state, _problem) = (SiloState.Down, (e as ForeignTableException)?.Message);
        _databaseProblem = Unusable(e as DbException ?? e.InnerException as DbException);
        if (!_downs.IsDue(nameof(SiloState.Down))) return;
        if (_problem is { } problem) Log.SiloRefused(_log, node.Node, problem);
        else Log.SiloDown(_log, node.Node, Explain(e));
    }

    /// <summary>
    /// Records and logs whether the membership database can be used. A running silo survives an outage, so nothing else
    /// would reveal one.
    /// </summary>
    private void ReportDatabase(Exception? error)
    {
        if (error is null && _databaseProblem is not null)
        {
            _downs.Clear();
            Log.DatabaseBack(_log, node.Node);
        }
        _databaseProblem = Unusable(error);
        if (_databaseProblem is { } problem && _downs.IsDue(nameof(DatabaseProblem))) Log.DatabaseDown(_log, problem);
    }

    private string? Unusable(Exception? error) => error is null
        ? null
        : $"{node.Node} cannot use the membership table in {MembershipSchema.NameOf(options!.Membership)}: "
            + MembershipSchema.Describe(error);

    private string Explain(Exception e) => e switch
    {
        OperationCanceledException or TimeoutException => $"it did not start within {_startTimeout.TotalSeconds} s",
        DbException => $"the membership database cannot be used ({e.Message.TrimEnd('.')})",
        SocketException => $"the host of its address {options!.Address} cannot be resolved ({e.Message.TrimEnd('.')})",
        _ => e.Message.TrimEnd('.'),
    };

    /// <summary>Builds, starts and finally stops one silo.</summary>
    /// <returns>
    /// Completes when this node stops or is removed, or the silo is declared dead or loses its membership table or
    /// address.
    /// </returns>
    private async Task RunSiloAsync(SiloSettings silo, StoreEngine engine, IClusterView view)
    {
        var dead = new TaskCompletionSource<string>(TaskCreationOptions.RunContinuationsAsynchronously);
        var address = await silo.ResolveAsync(_stop.Token);
        using var closing = new CancellationTokenSource();
        await using var orleans = new SiloHost(
            await SiloFactory.BuildAsync(
                silo, address, host, engine, _silos, view, logs, new SiloFatalErrorHandler(dead), closing.Token),
            node.Node, () => IsAlone, _log, time, _stop.Token);
        Log.SiloStarting(_log, node.Node);
        var table = orleans.Services.GetRequiredService<IMembershipTable>();
        var claim = silo.Membership == MembershipOptions.Quorum || host.ClusterId is not { } cluster
            ? null // a table in the store belongs to it
            : new TableClaim(silo.Membership, table, cluster, _silos, time);
        if (claim is not null) await claim.TakeAsync(_stop.Token);
        await DeadSilos.MarkAsync(table, address, $"{node.Node}", _silos, time, _stop.Token);
        if (_failedToJoin) await DeadSilos.MarkSilentAsync(table, time, _stop.Token);
        await orleans.Services.GetRequiredService<SiloIdentity>().FollowEarlierSilosAsync(table, _stop.Token);
        _failedToJoin = true;
        await orleans.StartAsync(_startTimeout);
        _failedToJoin = false;
        try
        {
            if (claim is not null) await claim.ConfirmAsync(_stop.Token);
            await ServeAsync(orleans, dead.Task, silo.Watch(address.Address));
            if (host.IsRemoved) await GatewayFarewell.RunAsync(orleans.Services, time);
        }
        finally
        {
            // A silo that was removed or declared dead may take long to stop, and its gateway would hold calls.
            if (host.IsRemoved || dead.Task.IsCompleted) await closing.CancelAsync();
            await orleans.StopAsync(waits: !host.IsRemoved);
        }
    }

    /// <summary>Reports the silo as up, and monitors it.</summary>
    /// <returns>
    /// Completes when this node stops or is removed, or the silo is declared dead or loses its membership table or
    /// address.
    /// </returns>
    private async Task ServeAsync(SiloHost orleans, Task<string> dead, AddressWatch? address)
    {
        _membership = orleans.Services.GetRequiredService<IClusterMembershipService>();
        (_state, _problem, _databaseProblem) = (SiloState.Up, null, null);
        _downs.Clear();
        Log.SiloUp(_log, node.Node);
        using var serving = CancellationTokenSource.CreateLinkedTokenSource(_stop.Token);
        var table = orleans.Services.GetRequiredService<IMembershipTable>();
        var voters = new VoterWatch(node.Node, table, () => host.Replicas.Quorum);
        var first = await Task.WhenAny(
            dead, WatchTable(orleans, serving.Token) ?? dead, voters.UntilRemovedAsync(time, serving.Token),
            address?.UntilMovedAsync(time, serving.Token) ?? dead);
        if (host.IsRemoved) Log.SiloRemoved(_log, node.Node);
        else if (first is Task<string> { IsCompletedSuccessfully: true } ended)
            Log.SiloReplaced(_log, node.Node, await ended);
        await serving.CancelAsync();
        if (host.Proposers.Grains is { } grains) host.Proposers.Detach(grains);
        _state = SiloState.Down;
        _membership = null;
        if (first.IsFaulted) await first; // a monitor has failed, and the caller logs why
    }

    /// <returns>
    /// A task that completes when the membership table is lost; null for a table in the store, which cannot be replaced
    /// while the node runs.
    /// </returns>
    private Task<string>? WatchTable(SiloHost orleans, CancellationToken cancellation)
    {
        if (options!.Membership == MembershipOptions.Quorum) return null;
        var silo = orleans.Services.GetRequiredService<ILocalSiloDetails>().SiloAddress;
        var view = orleans.Services.GetRequiredService<IClusterMembershipService>();
        return new TableWatch(options.Membership, silo, () => view.CurrentSnapshot.Version.Value, ReportDatabase)
            .UntilLostAsync(new MembershipTime(time), cancellation);
    }

    /// <summary>
    /// Whether the silo cannot record its departure, because the membership table is in the store and no majority is
    /// reachable.
    /// </summary>
    private bool IsAlone => options!.Membership == MembershipOptions.Quorum && !host.Replicas.ReachesMajority;

    private Task WaitAsync(TimeSpan pause) =>
        Task.Delay(pause, time, _stop.Token).ContinueWith(_ => { }, TaskScheduler.Default);
}
