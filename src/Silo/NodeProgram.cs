using System.Reflection;
using Microsoft.Extensions.Hosting.Systemd;
using Microsoft.Extensions.Logging;
using OrleansKv.Api;
using OrleansKv.Engine;
using OrleansKv.Hosting;
using OrleansKv.Hosting.Options;
using OrleansKv.Replication.Cluster;
using OrleansKv.Silo.Recovery;
using OrleansKv.Silo.Telemetry;
using OrleansKv.Storage;

namespace OrleansKv.Silo;

/// <summary>
/// The entry point of a node's process: reads the arguments, starts replica, silo and API, and stops them in order.
/// </summary>
internal static class NodeProgram
{
    private const string LogCategory = "OrleansKv.Node";

    private static int _ending;

    /// <returns>The exit code: 0 after an orderly stop, otherwise one of <see cref="ExitCodes"/>.</returns>
    public static async Task<int> RunAsync(string[] arguments)
    {
        if (Environment.ProcessId == 1) AppDomain.CurrentDomain.UnhandledException += ExitInsteadOfAborting;
        var stop = StopSignals.Register();
        if (arguments is [FolderRecovery.Option, ..]) return await RecoverAsync(arguments, stop);
        var machine = Machine.Current();
        if (arguments is [ConfigurationCheck.Option, .. var options])
            return new ConfigurationCheck(machine, Console.Out, Console.Error).Run(options);
        try
        {
            Settings Read() => Settings.Read(new OptionTable(new LimitOptions()), arguments, machine);
            var given = Read();
            SmallContainer.Fit();
            await RunAsync(NodeArguments.Of(given, machine), new(given, Read), stop);
            return 0;
        }
        catch (Exception e) when (e is StartException or StoreException)
        {
            var name = NodeArguments.NameIn(arguments, machine);
            var problems = (e as StartException)?.Problems ?? [e.Message];
            foreach (var problem in problems) WriteError($"{name} cannot start: {problem}");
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
            WriteError(FileOwner.Explain(e));
            return ExitCodes.Failed;
        }
    }

    private static async Task RunAsync(NodeArguments arguments, OptionSource source, CancellationToken stop)
    {
        var file = arguments.File;
        if (await ReadOptionsAsync(arguments, stop) is not { } options) return;
        var limits = ApiLimitsFile.Read(file.Limits);
        var hosts = new AllowedHosts(file.Nodes.Values.Select(node => node.Http), file.Hosts ?? []);
        var silo = file.Membership is { } membership ? SiloSettings.Of(options, membership) : null;
        using var trimming = LogTrimming.Start(arguments.LogLimit, TimeProvider.System);
        using var logs = LoggerFactory.Create(
            logging => NodeLogging.Configure(logging, file.Level, file.Format));
        var log = logs.CreateLogger(LogCategory);
        Log.Starting(
            log, options.Node, Version, Addresses(options.Self, silo), Path.GetFullPath(options.DataFolder),
            Environment.ProcessId);
        long since = 0;
        try
        {
            await using var signal = stop.Register(() => since = StopRequested(log, options));
            var setup = new NodeSetup(options, logs, log, TimeProvider.System, e => End(options.Node, e, file.Format))
            {
                Limits = limits,
                Hosts = hosts,
                FirstToken = file.Tls?.FirstToken,
            };
            await ServeAsync(setup, silo, file, source, stop);
        }
        catch (OperationCanceledException) when (stop.IsCancellationRequested)
        {
            // Stopped during its start.
        }
        Log.Stopped(log, options.Node, TimeProvider.System.GetElapsedTime(since).TotalSeconds);
    }

    /// <returns>
    /// The options; null if the node was stopped while it waited for the clock to make its certificate valid.
    /// </returns>
    private static async Task<NodeOptions?> ReadOptionsAsync(NodeArguments arguments, CancellationToken stop)
    {
        var file = arguments.File;
        if (file.Tls is null) return arguments.Options();
        using var logs = LoggerFactory.Create(logging => NodeLogging.Configure(logging, file.Level, file.Format));
        var wait = new CertificateWait(arguments.Data, logs.CreateLogger(LogCategory), TimeProvider.System);
        try
        {
            return await wait.ReadAsync(arguments.Options, stop);
        }
        catch (OperationCanceledException) when (stop.IsCancellationRequested)
        {
            return null;
        }
    }

    private static async Task ServeAsync(
        NodeSetup setup, SiloSettings? silo, ClusterSettings settings, OptionSource source, CancellationToken stop)
    {
        var (options, logs, log, time, fatal) = setup;
        await using var node = await HostedNode.OpenAsync(setup, () =>
        {
            RedisPort.EnsureFree(options.Self);
            silo?.EnsurePortsFree();
            stop.ThrowIfCancellationRequested();
            return OpeningNotice.OpenDiskAsync(options, log, stop);
        });
        var (replica, http) = (node.Replica, node.Http!);
        await using var runner = new SiloRunner(replica, options, silo, logs, time, fatal);
        var refused = RedisPort.Add(http, setup, replica, settings);
        var file = new ClusterFileMonitor(options.Node, source.Started, source.Read, Use, log);
        var view = new NodeView(replica, runner, node.Engine, node.Backups, refused, file);
        using var telemetry = NodeTelemetry.Start(http.Builder.Services, node.Disk, Version);
        await node.StartAsync(view, () => telemetry?.Measure(replica, view, http.Services, refused), stop);
        RedisPort.Announce(options, log);
        runner.Start(node.Engine, view);
        var readiness = new ReadinessLog(
            options.Node, () => !runner.IsCheckingMembership && view.IsReady,
            () => view.Status.Problem ?? "it is checking the membership database", log,
            new(new SystemdNotifier(), options.Node, log));
        await Task.WhenAll( // until it is asked to stop
            replica.Loops.RunAsync("reporting its readiness", token => readiness.RunAsync(time, token), stop),
            replica.Loops.RunAsync("checking the cluster file", token => file.RunAsync(time, token), stop));
        await replica.PrepareToStopAsync(); // the other nodes take over its keys, while it still serves
        await http.StopAsync();

        string? Use(ClusterSettings changed)
        {
            var refusal = node.SetNodes(changed.Nodes, changed.Hosts ?? []);
            if (refusal is null) runner.SetNodes(changed.Nodes);
            return refusal;
        }
    }

    private static long StopRequested(ILogger log, NodeOptions options)
    {
        Log.Stopping(log, options.Node, StopSignals.Received);
        return TimeProvider.System.GetTimestamp();
    }

    private static string Version { get; } = typeof(NodeProgram).Assembly
        .GetCustomAttribute<AssemblyInformationalVersionAttribute>()!.InformationalVersion.Split('+')[0];

    private static string Addresses(NodeAddress self, SiloSettings? silo) =>
        $"http {self.Http}, peer {self.Peer}, "
        + (silo is null ? "no silo" : $"silo {self.Silo}, gateway {self.Gateway}");

    /// <summary>
    /// Reports a fatal error and exits the process immediately. After a failed sync nothing more may be written, not
    /// even in an orderly stop. Only the first reason is reported: two peers may find at the same time that this node
    /// does not belong to the cluster.
    /// </summary>
    private static void End(NodeId node, Exception e, LogFormat format)
    {
        if (Interlocked.Exchange(ref _ending, 1) != 0) return;
        WriteError(e is StartException
            ? $"{node} cannot start: {e.Message}"
            : NodeLogging.LastLine(TimeProvider.System.GetUtcNow(), $"{node} stops: {e.Message}", format));
        BoundedExit.Run(ExitCodes.Of(e, hasStarted: true));
    }

    /// <summary>
    /// Exits after an unhandled exception. .NET would send itself SIGABRT, which Linux ignores for process 1 of a
    /// container, so the node could linger without the thread that failed.
    /// </summary>
    private static void ExitInsteadOfAborting(object sender, UnhandledExceptionEventArgs unhandled)
    {
        try
        {
            WriteError($"Unhandled exception. {unhandled.ExceptionObject}");
        }
        finally
        {
            Environment.Exit(ExitCodes.Failed);
        }
    }

    private static void WriteError(string line)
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

    /// <summary>The settings with which the node started, and a way to reload them.</summary>
    /// <param name="Read">Reads the options again.</param>
    private sealed record OptionSource(Settings Started, Func<Settings> Read);
}
