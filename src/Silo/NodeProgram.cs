using System.Net.Sockets;
using System.Reflection;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Hosting.Systemd;
using Microsoft.Extensions.Logging;
using OrleansKv.Api;
using OrleansKv.Api.Security;
using OrleansKv.Redis;
using OrleansKv.Replication;
using OrleansKv.Replication.Cluster;
using OrleansKv.Replication.Options;
using OrleansKv.Replication.Security;
using OrleansKv.Replication.Storage;
using OrleansKv.Silo.Recovery;
using OrleansKv.Silo.Telemetry;

namespace OrleansKv.Silo;

/// <summary>
/// The life of a node's process: reads the arguments, starts replica, silo and API, and stops them in order.
/// </summary>
internal static class NodeProgram
{
    /// <summary>How long requests in progress may take when the node stops; an operation takes at most 2.5 s.</summary>
    private static readonly TimeSpan RequestPatience = TimeSpan.FromSeconds(3);

    /// <summary>How long clients have to leave their connections when the node stops.</summary>
    private static readonly TimeSpan DrainPatience = TimeSpan.FromSeconds(1);

    private static int _ending;

    /// <returns>The exit code: 0 after an orderly stop, otherwise one of <see cref="ExitCodes"/>.</returns>
    public static async Task<int> RunAsync(string[] arguments)
    {
        var stop = StopSignals.Register();
        if (arguments is [FolderRecovery.Option, ..]) return await RecoverAsync(arguments, stop);
        var machine = Machine.Current();
        if (arguments is [ConfigurationCheck.Option, .. var options])
            return new ConfigurationCheck(machine, Console.Out, Console.Error).Run(options);
        try
        {
            var given = Settings.Read(new OptionTable(new ApiOptions()), arguments, machine);
            await RunAsync(NodeArguments.Of(given, machine), stop);
            return 0;
        }
        catch (Exception e) when (e is StartException or StoreException)
        {
            var name = NodeArguments.NameIn(arguments, machine);
            var problems = (e as StartException)?.Problems ?? [e.Message];
            foreach (var problem in problems) Say($"{name} cannot start: {problem}");
            return ExitCodes.Of(e, hasStarted: false);
        }
    }

    private static async Task<int> RecoverAsync(string[] arguments, CancellationToken stop)
    {
        try
        {
            await FolderRecovery.RunAsync(arguments, stop);
            return 0;
        }
        catch (Exception e) when (e is StartException or IOException or UnauthorizedAccessException
                                      or OperationCanceledException)
        {
            Say(e.Message);
            return ExitCodes.Failed;
        }
    }

    private static async Task RunAsync(NodeArguments arguments, CancellationToken stop)
    {
        var file = arguments.File;
        var options = arguments.Options();
        var limits = ApiLimitsFile.Read(file.Limits);
        var hosts = new AllowedHosts(file.Nodes.Values.Select(node => node.Http), file.Hosts ?? []);
        var silo = file.Membership is { } membership ? SiloSettings.Of(options, membership) : null;
        using var trimming = LogTrimming.Start(arguments.LogLimit, TimeProvider.System);
        using var logs = LoggerFactory.Create(
            logging => NodeLogging.Configure(logging, file.Level, file.Format));
        var log = logs.CreateLogger("OrleansKv.Node");
        Log.Starting(
            log, options.Node, Version, Addresses(options.Self, silo), Path.GetFullPath(options.DataFolder),
            Environment.ProcessId);
        long since = 0;
        try
        {
            await using var signal = stop.Register(() => since = StopRequested(log, options));
            await ServeAsync(new(options, silo, limits, hosts, logs, log, file.Format, file.Tls?.FirstToken), stop);
        }
        catch (OperationCanceledException) when (stop.IsCancellationRequested)
        {
            // Stopped during its start.
        }
        Log.Stopped(log, options.Node, TimeProvider.System.GetElapsedTime(since).TotalSeconds);
    }

    private static async Task ServeAsync(Parts parts, CancellationToken stop)
    {
        var (options, silo, limits, _, logs, log, format, firstToken) = parts;
        var builder = WebApplication.CreateEmptyBuilder(new());
        builder.Services.AddSingleton(logs);
        builder.Services.AddSingleton<IHostLifetime, NullLifetime>();
        var address = options.Self.HttpListener;
        var connections = new Connections(TimeProvider.System);
        var clients = OpenFiles.Current.Clients;
        if (clients < limits.MaxConnections)
            Log.FewFiles(log, options.Node, OpenFiles.Current.Limit, clients, limits.MaxConnections);
        var open = ConnectionLimit.Within(limits.MaxConnections, clients);
        builder.WebHost.UseKestrelCore().ConfigureKestrel(kestrel =>
        {
            kestrel.ConfigureEndpointDefaults(listen =>
            {
                listen.Use(open.Count).Use(connections.Count);
                if (options.Certificates is { } certificates) listen.UseTlsForClients(certificates);
            });
            address.Listen(kestrel);
            options.Self.RedisListener?.Listen(kestrel, RedisDoor.UseRedis);
        });
        address.EnsureFree();
        options.Self.PeerListener.EnsureFree();
        RedisPort.EnsureFree(options.Self);
        silo?.EnsurePortsFree();
        stop.ThrowIfCancellationRequested();
        var (disk, noVote) = await ConversionNotice.OpenDiskAsync(options, log, stop);
        Action<Exception> fatal = e => End(options.Node, e, format);
        await using var host = new ReplicaHost(options, disk, logs, TimeProvider.System, fatal, noVote);
        host.Watches.MaxWatchers = Math.Min(limits.MaxWatchers, clients / 2);
        await using var runner = new SiloRunner(host, options, silo, logs, TimeProvider.System, fatal);
        AddApi(builder.Services, parts, host);
        var requests = new RequestCount();
        RedisPort.Add(builder.Services, host, open, requests);
        var view = new NodeView(host, runner, requests, TimeProvider.System);
        builder.Services.AddSingleton<IClusterView>(view);
        builder.Services.AddSingleton<IClusterControl>(view);
        using var telemetry = NodeTelemetry.Start(builder.Services, disk.Identity, Version);
        await using var app = builder.Build();
        telemetry?.Measure(host, view, app.Services);
        app.Use(open.Before);
        app.Use(requests.Before);
        app.Use(connections.Before);
        app.MapKeyValueApi();
        using var certificateWatch = options.Certificates is { } own
            ? new CertificateWatch(options.Node, own, log, TimeProvider.System)
            : null;
        stop.ThrowIfCancellationRequested();
        await host.StartAsync();
        await ListenAsync(app, address, stop);
        RedisPort.Announce(options, log);
        runner.Start(view);
        if (firstToken is not null)
            _ = CreateAsync(firstToken, new SystemStore(host.SystemKeys), log, TimeProvider.System, stop);
        var readiness = new ReadinessLog(
            options.Node, () => view.IsReady, () => view.Status.Problem, log,
            new(new SystemdNotifier(), options.Node, log));
        await readiness.RunAsync(TimeProvider.System, stop); // until the node is asked to stop
        await StopAsync(app, host, connections);
    }

    private static void AddApi(IServiceCollection services, Parts parts, ReplicaHost host)
    {
        services.AddKeyValueApi(parts.Limits, parts.Hosts);
        services.AddSingleton<IKeyValueStore>(host.Store);
        services.AddSingleton<IWatchable>(host.Watches);
        services.AddSingleton(host.Ids);
        services.AddSingleton<TimeProvider>(new StoreTime(host.Group));
        if (parts.Options.Certificates is not { } certificates) return;
        services.AddSingleton(certificates);
        services.AddSingleton<ISystemStore>(new SystemStore(host.SystemKeys)); // tokens are checked
    }

    /// <summary>Runs in the background, so it logs its own failures.</summary>
    internal static async Task CreateAsync(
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

    /// <summary>
    /// First the other nodes take over the keys and the clients leave, while this node still serves; then it stops.
    /// </summary>
    private static async Task StopAsync(WebApplication app, ReplicaHost host, Connections connections)
    {
        await host.PrepareToStopAsync();
        await connections.DrainAsync(DrainPatience);
        using var limit = new CancellationTokenSource(RequestPatience, TimeProvider.System);
        await app.StopAsync(limit.Token);
    }

    private static async Task ListenAsync(WebApplication app, ListenAddress address, CancellationToken stop)
    {
        try
        {
            await app.StartAsync(stop);
        }
        catch (Exception e) when (e is IOException or SocketException)
        {
            throw address.Unusable(e);
        }
    }

    private static long StopRequested(ILogger log, NodeOptions options)
    {
        Log.Stopping(log, options.Node, StopSignals.First);
        return TimeProvider.System.GetTimestamp();
    }

    private static string Version { get; } = typeof(NodeProgram).Assembly
        .GetCustomAttribute<AssemblyInformationalVersionAttribute>()!.InformationalVersion.Split('+')[0];

    private static string Addresses(NodeAddress self, SiloSettings? silo) =>
        $"http {self.Http}, peer {self.Peer}, "
        + (silo is null ? "no silo" : $"silo {self.Silo}, gateway {self.Gateway}");

    /// <summary>
    /// After a failed sync nothing more may be written, not even in an orderly stop. Only the first reason is
    /// reported: two peers may find at the same time that this node does not belong to the cluster.
    /// </summary>
    private static void End(NodeId node, Exception e, LogFormat format)
    {
        if (Interlocked.Exchange(ref _ending, 1) != 0) return;
        Say(e is StartException
            ? $"{node} cannot start: {e.Message}"
            : NodeLogging.LastLine(TimeProvider.System.GetUtcNow(), $"{node} stops: {e.Message}", format));
        Environment.Exit(ExitCodes.Of(e, hasStarted: true));
    }

    private static void Say(string line)
    {
        try
        {
            Console.Error.WriteLine(line);
        }
        catch (IOException)
        {
            // The disk may be full; the exit code reports the failure as well.
        }
    }

    private sealed record Parts(
        NodeOptions Options, SiloSettings? Silo, ApiOptions Limits, AllowedHosts Hosts, ILoggerFactory Logs,
        ILogger Log, LogFormat Format, string? FirstToken);
}
