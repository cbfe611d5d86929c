using System.Diagnostics.Metrics;
using System.Net;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using OrleansKv.Client;
using OrleansKv.Client.Retrying;
using OrleansKv.Engine;
using OrleansKv.Hosting;
using OrleansKv.Hosting.Backups;
using OrleansKv.Hosting.Options;
using OrleansKv.Providers;
using OrleansKv.Replication;
using OrleansKv.Replication.Cluster;
using OrleansKv.Storage;

namespace OrleansKv.Embedded;

/// <summary>The node in a silo's process, if it has one, and the providers' client of the store.</summary>
#pragma warning disable CA1001 // CloseAsync: a container would dispose the node that the silos of a test share
internal sealed class EmbeddedNode(
    IOptions<OrleansKvEmbeddedOptions> given, ILoggerFactory logs, IHostApplicationLifetime? life,
    IOptions<HostOptions> hosting, IOptions<ClusterOptions> cluster, SiloStop siloStop, TimeProvider time,
    IMeterFactory? meters = null)
    : ILocalEngine
#pragma warning restore CA1001
{
    /// <summary>
    /// The disk space reserve for tests and development. It is small because half of it is allocated on disk, and many
    /// tests run together.
    /// </summary>
    public const int SmallReserveMiB = 16;

    private const int PortAttempts = 5;

    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(20);

    /// <summary>
    /// How long startup waits for the store before it logs why. Silos that start together have connected by then.
    /// </summary>
    private static readonly TimeSpan FirstNotice = TimeSpan.FromSeconds(2);

    private static readonly TimeSpan NoticePause = TimeSpan.FromSeconds(10);

    /// <summary>
    /// The longest wait for the node to close, in case its disk hangs. It includes 6.5 s for HTTP requests to finish.
    /// </summary>
    private static readonly TimeSpan CloseTimeout = TimeSpan.FromSeconds(12);

    private readonly OrleansKvEmbeddedOptions _options = given.Value;
    private readonly ILogger _log = logs.CreateLogger<EmbeddedNode>();
    private readonly Lock _gate = new();
    private readonly CancellationTokenSource _closing = new();

    /// <summary>The HTTP clients, by whether they have a <see cref="BusyDeadline"/>. Guarded by the lock.</summary>
    private readonly Dictionary<bool, HttpKeyValueClient> _clients = [];
    private RequestedVoterChange? _change;
    private Task _changing = Task.CompletedTask;
    private HostedNode? _node;
    private Exception? _failure;
    private int _disposed;

    /// <summary>
    /// Whether this silo holds a replica. False before the start, and after its node has been removed.
    /// </summary>
    public bool HasReplica => _node is { Replica.Voters.Standing: not Standing.Removed };

    /// <summary>Whether the providers use the HTTP ports of the nodes, and not a replica of this silo.</summary>
    public bool UsesHttp => _options.Problem() is null && _options.UsesHttp(Here);

    public string? DataFolder => _options.DataFolder;

    public ReplicaHost Host => Node.Replica;

    public StoreEngine Engine => Node.Engine;

    public NodeBackups Backups => Node.Backups;

    public ClusterStatus Status => Host.Status with { Backup = Backups.Status };

    private HostedNode Node => _node ?? throw new InvalidOperationException(
        "The replica of this silo has not started: start the host before you use a provider or the client.");

    /// <summary>
    /// Whether the stopping silo has given up on the store, for lack of a majority or of time. Requests then fail
    /// immediately.
    /// </summary>
    public bool IsStranded => siloStop.IsStoreGone;

    public bool IsStalled => Host.Pauses is { HasResumed: true } or { Stall.Ticks: > 0 };

    public bool IsClosed => Volatile.Read(ref _disposed) != 0;

    /// <summary>Whether the replica has failed and stopped storing data. Its link still counts as voting.</summary>
    public bool HasFailed => Volatile.Read(ref _failure) is not null;

    /// <summary>Whether the replicas that have a vote and work are a majority, as far as this node knows.</summary>
    public bool HasMajority =>
        Host.Replicas.Quorum.IsMet(
            Host.Replicas.Where(link => link.IsVoting && !(HasFailed && link.Node == Host.Self)));

    /// <summary>
    /// The replica failure that stops the host; null if there is none, or the host is set to ignore failures.
    /// </summary>
    public Exception? Failure => EndsHost ? Volatile.Read(ref _failure) : null;

    private string Application => ProviderKeys.Application(cluster.Value.ServiceId);

    private Machine Here => field ??= Machine.Current();

    private bool EndsHost =>
        hosting.Value.BackgroundServiceExceptionBehavior == BackgroundServiceExceptionBehavior.StopHost;

    /// <summary>A store of one node on this machine that belongs to no silo, for tests and development.</summary>
    public static EmbeddedNode Alone(string folder, int? httpPort, ILoggerFactory logs)
    {
        var options = new OrleansKvEmbeddedOptions
        {
            Nodes = { "127.0.0.1:0" },
            DataFolder = folder,
            HttpPort = httpPort,
            ReserveMiB = SmallReserveMiB,
        };
        return new(
            Options.Create(options), logs, null, Options.Create(new HostOptions()),
            Options.Create(new ClusterOptions()), new(), RealTime.Clock);
    }

    /// <param name="application">The name of the application, which all providers of a silo share.</param>
    /// <param name="whileBusy">The longer deadline for a busy store; null for none.</param>
    public IKeyValueClient ClientOf(string application, BusyDeadline? whileBusy = null)
    {
        // Each provider gets its own, so that the others do not wait behind a flood of state writes.
        if (!UsesHttp) return NewLocalClient(application, whileBusy);
        lock (_gate)
        {
            if (_clients.TryGetValue(whileBusy is not null, out var shared)) return shared;
            var options = _options.ToClient(application);
            options.WhileBusy = whileBusy;
            return _clients[whileBusy is not null] = new(options, logs.CreateLogger<HttpKeyValueClient>());
        }
    }

#pragma warning disable RS0030 // jitter of retries, which no test has to repeat
    public LocalClient NewLocalClient(string application, BusyDeadline? whileBusy = null) =>
        new(this, application, _log, time, Random.Shared, whileBusy);
#pragma warning restore RS0030

    /// <summary>Whether any node that the client knows, from Nodes or from the cluster, has a majority.</summary>
    public async Task<bool> IsAnyNodeReadyAsync(CancellationToken cancellation)
    {
        var asking = ClientOf(Application).GetStatusAsync(cancellation);
        await ((Task)asking).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return asking.IsCompletedSuccessfully && (await asking).Ready;
    }

    /// <summary>Returns when the store can be used.</summary>
    /// <exception cref="OrleansConfigurationException">The node cannot start; the message says why.</exception>
    public async Task StartAsync(CancellationToken cancellation)
    {
        if (_options.Problem() is { } problem)
            throw new OrleansConfigurationException($"The options of UseOrleansKv are not valid. {problem}");
        try
        {
            var remote = new RemoteNodes(_options, time);
            Func<Task<string?>> ask = () => remote.AskAsync(cancellation);
            if (_options.IsNode(Here))
            {
                await OpenAsync(cancellation);
                var change = _change = new(
                    Host, _options, NewLocalClient(Application), ProviderKeys.Cluster(cluster.Value.ClusterId), _log,
                    time);
                _changing = ChangeAsync(change, _closing.Token);
                if (!UsesHttp) ask = () => AskReplicaAsync(change);
            }
            else if (Directory.Exists(DataFolder) && Directory.EnumerateFileSystemEntries(DataFolder).Any())
                Log.UnusedFolder(_log, Path.GetFullPath(DataFolder));
            await WaitAsync(ask, cancellation);
        }
        catch (Exception e)
        {
            await CloseAsync(); // a host that did not start is not stopped
            if (e is not (StartException or StoreException)) throw;
            throw new OrleansConfigurationException($"The replica of this silo cannot start: {e.Message}", e);
        }
    }

    public async Task CloseAsync()
    {
        if (Interlocked.Exchange(ref _disposed, 1) != 0) return;
        siloStop.IsStoreGone = true;
        await _closing.CancelAsync();
        try
        {
            await Task.Run(ReleaseAsync).WaitAsync(CloseTimeout, time); // it blocks while it waits for the disk
        }
        catch (TimeoutException)
        {
            Log.NotClosed(_log, (int)CloseTimeout.TotalSeconds);
        }
    }

    private async Task ReleaseAsync()
    {
        await _changing.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (_node is not null) await _node.DisposeAsync();
        _closing.Dispose();
        lock (_gate)
            foreach (var client in _clients.Values)
                client.Dispose();
    }

    /// <summary>
    /// Opens the node. If its port is chosen automatically, retries when another socket takes that port first.
    /// </summary>
    private async Task OpenAsync(CancellationToken cancellation)
    {
        var wait = new CertificateWait(DataFolder!, _log, time);
        for (var attempt = 1; ; attempt++)
            try
            {
                await OpenAsync(await wait.ReadAsync(() => _options.ToNode(Here), cancellation), cancellation);
                return;
            }
            catch (StartException e) when (e.IsTransient && _options.HasAnyPort && attempt < PortAttempts)
            {
                if (Interlocked.Exchange(ref _node, null) is { } failed) await failed.DisposeAsync();
            }
    }

    private async Task OpenAsync(NodeOptions options, CancellationToken cancellation)
    {
        var setup = new NodeSetup(options, new InnerLogs(logs), _log, time, Fail)
        {
            Hosts = _options.HttpPort is null ? null : new(options.Nodes.Values.Select(node => node.Peer), []),
            FirstToken = _options.ReadToken(),
        };
        _node = await HostedNode.OpenAsync(setup, async () =>
        {
            var restore = new FirstRestore(options, _log, _ => { }, cancellation)
            {
                Application = Application,
            };
            var (disk, noVote) = await NodeDisk.OpenAsync(options, restore);
            if (noVote is null) return (disk, null);
            // The folder was rejected, and we got an in-memory stand-in. Fail the start: with ReplaceLostDisk, the
            // stand-in would invalidate the real disk and never be filled.
            disk.Dispose();
            throw new StartException(
                $"{noVote}. A node's letter is its place in Nodes: keep the place of a former node with \"\".");
        });
        var peer = options.Self.PeerListener;
        Log.Starting(_log, options.Node, peer.Text, Path.GetFullPath(options.DataFolder));
        if (options.Certificates is null && !IPAddress.IsLoopback(peer.EndPoint.Address))
            Log.WithoutTls(_log, options.Node, peer.Text);
        var view = new ReplicaView(Host, Engine, Backups);
        await _node.StartAsync(view, Measure, cancellation);

        void Measure()
        {
            if (meters is null) return;
            Host.AddMetrics(meters, view);
            Engine.Admission.Measure(meters.Create(NodeMetrics.MeterName));
        }
    }

    /// <summary>Polls until the store is usable, and periodically logs why it is not.</summary>
    /// <param name="ask">Returns the reason to keep waiting, or null when the store is ready.</param>
    private async Task WaitAsync(Func<Task<string?>> ask, CancellationToken cancellation)
    {
        var (since, notice) = (time.GetTimestamp(), FirstNotice);
        while (await ask() is { } missing)
        {
            if (time.GetElapsedTime(since) is var waited && waited >= notice)
            {
                if (notice == FirstNotice) Log.Waiting(_log, missing);
                else if (_change?.Missing is not null) Log.StillChanging(_log, (int)waited.TotalSeconds, missing);
                else Log.StillWaiting(_log, (int)waited.TotalSeconds, missing);
                notice = notice == FirstNotice ? NoticePause : waited + NoticePause;
            }
            await Task.Delay(waited < FirstNotice ? Pause : 10 * Pause, time, cancellation);
        }
    }

    /// <summary>
    /// Applies the Joining and Leaving options. Fails the replica if that throws, or if this node is removed without
    /// being in Leaving, since the silo then has no access to the store.
    /// </summary>
    private async Task ChangeAsync(RequestedVoterChange change, CancellationToken cancellation)
    {
        try
        {
            await change.RunAsync(cancellation);
        }
        catch (Exception e) when (!cancellation.IsCancellationRequested)
        {
            Fail(e);
            return;
        }
        var entry = _options.EntryOf(Host.Self);
        if (_options.Leaving.Contains(entry)) Log.Removed(_log, entry, Path.GetFullPath(DataFolder!));
        else Fail(new StartException(
            $"{entry} was removed from the store. Name it in Leaving, or replace it in Nodes with \"\". To add it "
            + "again, empty its DataFolder and name it in Joining."));
    }

    private async Task<string?> AskReplicaAsync(RequestedVoterChange change)
    {
        if (Volatile.Read(ref _failure) is { } failure) throw new StartException(failure.Message, failure);
        if (Host.Status is { Ready: false, ProblemCode: ProblemCodes.OlderNodes } old) return old.Problem;
        if (change.Missing is { } missing) return Host.NoVoteReason is null ? missing + Absent() : missing;
        if (Host.IsReady) return null;
        if (Host.NoVoteReason is null) return Host.Status.Problem + Absent();
        return _options.ReplaceLostDisk
            ? $"its disk is to be replaced. {await Host.ReplaceAsync(Host.Self)}".TrimEnd(' ', '.')
            : $"{Host.Status.Problem}. If its disk is lost, start this silo once with the option ReplaceLostDisk and "
                + "an empty folder";
    }

    /// <summary>
    /// A suffix for a message that lists the nodes that do not answer, with their addresses, and the voters that are
    /// missing from Nodes.
    /// </summary>
    private string Absent()
    {
        var (voters, listed) = (Host.Replicas.Quorum.Members, _options.NodesOf(_options.Nodes));
        var absent = Host.Replicas.Where(link => !link.IsAnswering && link.Node != Host.Self) & listed;
        return (absent.IsEmpty ? "" : $"; no answer from {_options.Describe(absent)}")
            + ((voters - listed).IsEmpty ? "" : $"; Nodes lacks {voters - listed}: to remove a node, keep it there "
                + "and name it in Leaving");
    }

    /// <summary>
    /// Records a fatal failure of the replica, and stops the host if BackgroundServiceExceptionBehavior says so.
    /// </summary>
    private void Fail(Exception e)
    {
        if (Interlocked.CompareExchange(ref _failure, e, null) is not null) return;
        Log.ReplicaFailed(_log, e, e.Message);
        // Stop on another thread, or code that awaits the stop might continue on the replica's writer thread.
        if (EndsHost) life?.ApplicationStarted.Register(() => Task.Run(life.StopApplication));
    }

    /// <summary>
    /// A logger factory that silences the node's own web servers. Their lines, such as "Now listening on", would be
    /// mistaken for the application's.
    /// </summary>
    private sealed class InnerLogs(ILoggerFactory logs) : ILoggerFactory
    {
        public ILogger CreateLogger(string categoryName) =>
            categoryName.StartsWith("Microsoft.", StringComparison.Ordinal)
                ? NullLogger.Instance
                : logs.CreateLogger(categoryName);

        public void AddProvider(ILoggerProvider provider) => throw new NotSupportedException();

        public void Dispose()
        {
            // The application owns the factory.
        }
    }
}
