using System.Diagnostics.Metrics;
using System.Net;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using OrleansKv.Client;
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
    /// <summary>For tests and development: half of the reserve is allocated, and many tests run together.</summary>
    public const int SmallReserveMiB = 16;

    private const int PortAttempts = 5;

    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(20);

    /// <summary>Silos that are started together have met by then.</summary>
    private static readonly TimeSpan FirstNotice = TimeSpan.FromSeconds(2);

    private static readonly TimeSpan NoticePause = TimeSpan.FromSeconds(10);

    /// <summary>HTTP clients get 4 s of it. A disk that hangs would never let the replica close.</summary>
    private static readonly TimeSpan CloseTimeout = TimeSpan.FromSeconds(10);

    private readonly OrleansKvEmbeddedOptions _options = given.Value;
    private readonly ILogger _log = logs.CreateLogger<EmbeddedNode>();
    private readonly Lock _gate = new();
    private readonly CancellationTokenSource _closing = new();
    private IKeyValueClient? _client;
    private RequestedVoterChange? _change;
    private Task _changing = Task.CompletedTask;
    private HostedNode? _node;
    private Exception? _failure;
    private int _disposed;

    /// <summary>False before the start, for a silo that is no node, and once its node has been removed.</summary>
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

    /// <summary>The silo is stopping, and no majority or no time is left: a request would only delay it.</summary>
    public bool IsStranded => siloStop.IsStoreGone;

    public bool IsClosed => Volatile.Read(ref _disposed) != 0;

    /// <summary>The replica stores nothing more, although its link still counts as voting.</summary>
    public bool HasFailed => Volatile.Read(ref _failure) is not null;

    /// <summary>Whether the replicas that have a vote and work are a majority, as far as this node knows.</summary>
    public bool HasMajority =>
        Host.Cluster.Replicas.Quorum.IsMet(
            Host.Cluster.Replicas.Where(link => link.IsVoting && !(HasFailed && link.Node == Host.Cluster.Self)));

    /// <summary>What ended the host; null if nothing did.</summary>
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
    public IKeyValueClient ClientOf(string application)
    {
        lock (_gate)
            return _client ??= UsesHttp
                ? new HttpKeyValueClient(_options.ToClient(application), logs.CreateLogger<HttpKeyValueClient>())
                : NewLocalClient(application);
    }

#pragma warning disable RS0030 // jitter of retries, which no test has to repeat
    public LocalClient NewLocalClient(string application) => new(this, application, _log, time, Random.Shared);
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
        (_client as IDisposable)?.Dispose();
    }

    /// <summary>Another socket may take a free port before the node listens on it.</summary>
    private async Task OpenAsync(CancellationToken cancellation)
    {
        var wait = new CertificateWait(DataFolder!, _log, time);
        for (var attempt = 1; ; attempt++)
            try
            {
                await OpenAsync(await wait.ReadAsync(() => _options.ToNode(Here), cancellation), cancellation);
                return;
            }
            catch (StartException e) when (e.MayPass && _options.HasAnyPort && attempt < PortAttempts)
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
            // The store is one in memory. As a replacement it would never be filled, and the real disk would be void.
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

    /// <param name="ask">Says what is missing; null: nothing.</param>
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

    /// <summary>A silo that has no other way to the store cannot outlive the removal of its node.</summary>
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
        var entry = _options.EntryOf(Host.Cluster.Self);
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
            ? $"its disk is to be replaced. {await Host.ReplaceAsync(Host.Cluster.Self)}".TrimEnd(' ', '.')
            : $"{Host.Status.Problem}. If its disk is lost, start this silo once with the option ReplaceLostDisk and "
                + "an empty folder";
    }

    /// <summary>Users know the nodes by their addresses.</summary>
    private string Absent()
    {
        var (voters, listed) = (Host.Cluster.Replicas.Quorum.Members, _options.NodesOf(_options.Nodes));
        var absent = Host.Cluster.Replicas.Where(link => !link.IsAnswering && link.Node != Host.Cluster.Self) & listed;
        return (absent.IsEmpty ? "" : $"; no answer from {_options.Describe(absent)}")
            + ((voters - listed).IsEmpty ? "" : $"; Nodes lacks {voters - listed}: to remove a node, keep it there "
                + "and name it in Leaving");
    }

    /// <summary>The replica writes nothing more. Whether the host ends is as for a background service.</summary>
    private void Fail(Exception e)
    {
        if (Interlocked.CompareExchange(ref _failure, e, null) is not null) return;
        Log.ReplicaFailed(_log, e, e.Message);
        // Not on the writer's thread: whoever waits for the stop may continue on it.
        if (EndsHost) life?.ApplicationStarted.Register(() => Task.Run(life.StopApplication));
    }

    /// <summary>
    /// The node has web servers of its own. Their lines, such as "Now listening on", would pass for the application's.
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
