using OrleansKv.Backups;
using OrleansKv.Cli.Bulk;
using OrleansKv.Cli.Clusters;
using OrleansKv.Client.Retrying;

namespace OrleansKv.Cli.Local;

/// <param name="BasePort">The first HTTP port; null for the default.</param>
/// <param name="Membership">The value of --membership; null if it was not given.</param>
/// <param name="IsStandalone">Whether the nodes run without silos; null keeps the previous setting.</param>
internal sealed record UpOptions(
    bool Detach, int? BasePort, bool Json, string? Membership = null, bool? IsStandalone = null)
{
    /// <summary>The backup with which a new cluster begins; null: none.</summary>
    public string? Restore { get; init; }

    /// <summary>The number of nodes in a new cluster; null for the default.</summary>
    public int? Nodes { get; init; }
}

/// <summary>'up': creates the local cluster if necessary, starts its nodes, and waits until they are ready.</summary>
internal sealed class UpCommand(Terminal terminal, Home home, UpOptions options)
{
    public async Task<int> RunAsync(CancellationToken cancellation)
    {
        using var backup = options.Restore is { } path
            ? await BackupInput.OpenAsync(terminal, path, cancellation)
            : null;
        var file = home.MakeCluster(options.BasePort, options.Membership, ThisMachine.IsFree, options.Nodes);
        if (options is { Json: false, Nodes: { } count } && StatusVoters.EvenWarning(count) is { } warning)
            terminal.Error.WriteLine($"warning: {warning}");
        using var cluster = new LocalCluster(home, file, terminal.Time);
        try
        {
            var code = await StartAllAsync(cluster, backup, cancellation);
            backup?.Dispose(); // it may be a large temporary file
            if (code != ExitCode.Ok || options.Detach) return code;
            if (!options.Json) terminal.Out.WriteLine("Ctrl-C stops all nodes.");
            await new NodeStateReporter(terminal, cluster, options.Json).RunAsync(cancellation);
        }
        catch (Exception e) when (!options.Detach && e is OperationCanceledException or OutputLostException)
        {
            cluster.ReadFile();
            await Stopping.StopAllAsync(terminal, cluster, options.Json);
        }
        return ExitCode.Ok;
    }

    private async Task<int> StartAllAsync(LocalCluster cluster, BackupReader? backup, CancellationToken cancellation)
    {
        using var held = home.Lock();
        var program = NodeLauncher.Of(terminal, home, backup?.FullPath);
        HomeRestore.Prepare(terminal, home, cluster.Names, backup);
        if (options.IsStandalone is { } isStandalone && cluster.Names.All(node => cluster.Pid(node) is null))
            home.IsStandalone = isStandalone;
        var started = new List<Started>();
        try
        {
            foreach (var node in cluster.Names) await cluster.CheckPortAsync(node, cancellation);
            foreach (var node in cluster.Names)
                started.Add(await cluster.StartAsync(node, program, cancellation));
            if (!options.Json)
                foreach (var old in started.Where(s => !s.Fresh))
                    terminal.Out.WriteLine($"{old.Node} is already running.");
            var begin = terminal.Time.GetTimestamp();
            var ends = await Task.WhenAll(started.Select(s => WaitAsync(cluster, s, cancellation)));
            if (Serves(ends)) ends = await WaitForSilosAsync(cluster, started, ends, cancellation);
            if (options.Json)
                foreach (var (node, end) in started.Zip(ends))
                    new StartReport(terminal, cluster, json: true).Report(node, end);
            if (Serves(ends)) return Ready(cluster, ReadyNodes(started, ends), begin);
            // A running node may still become ready, so with --detach it is left running. Without it, this command
            // ends here and stops what it started.
            if (!options.Detach || ends.Any(end => end is { Running: false }))
                await UndoAsync(cluster, started);
            return ExitCode.Usage;
        }
        catch (Exception e) when (e is CliException || (options.Detach && e is OperationCanceledException))
        {
            await UndoAsync(cluster, started);
            throw;
        }
    }

    /// <summary>
    /// Stops the nodes that this command started; otherwise part of a cluster would keep running and hold its ports and
    /// data folders.
    /// </summary>
    private async Task UndoAsync(LocalCluster cluster, IReadOnlyList<Started> started)
    {
        var own = started.Where(s => s.Fresh && cluster.Pid(s.Node) is not null).Select(s => s.Node).ToArray();
        if (own.Length == 0) return;
        await Task.WhenAll(own.Select(n => cluster.StopAsync(n, CancellationToken.None)));
        if (!options.Json)
            terminal.Error.WriteLine($"Stopped the nodes that this 'up' started: {string.Join(", ", own)}.");
    }

    private static bool Serves(NotReady?[] ends) =>
        ends.Any(end => end is null) && ends.All(end => end is null or { IsOutside: true });

    private static string[] ReadyNodes(List<Started> started, NotReady?[] ends) =>
        [.. started.Where((_, i) => ends[i] is null).Select(s => s.Node)];

    /// <returns>The given start results, updated for nodes that exited during the wait.</returns>
    private async Task<NotReady?[]> WaitForSilosAsync(
        LocalCluster cluster, List<Started> started, NotReady?[] ends, CancellationToken cancellation)
    {
        var silos = new SiloWait(terminal.Time, cluster.ReportAsync, node =>
            NodeLog.WhySiloIsDown(home.LogPath(node), node, started.Single(s => s.Node == node).LogFrom));
        var progress = terminal.OutputIsTerminal && !options.Json ? terminal.Out : TextWriter.Null;
        foreach (var warning in await silos.RunAsync(ReadyNodes(started, ends), progress, cancellation))
            terminal.Error.WriteLine($"warning: {warning}");
        return await Task.WhenAll(started.Zip(ends, async (node, end) =>
            cluster.Pid(node.Node) is null ? await WaitAsync(cluster, node, cancellation) : end));
    }

    private int Ready(LocalCluster cluster, string[] nodes, long begin)
    {
        if (options.Json) return ExitCode.Ok;
        var seconds = terminal.Time.GetElapsedTime(begin).TotalSeconds;
        var verb = nodes.Length == 1 ? "is" : "are";
        terminal.Out.WriteLine($"{string.Join(", ", nodes)} {verb} ready ({seconds:0.0} s).");
        Screens.Nodes(terminal, cluster);
        Example(cluster.Server(nodes[0]), cluster.Redis(nodes[0]));
        return ExitCode.Ok;
    }

    /// <returns>Null if the node is ready.</returns>
    private async Task<NotReady?> WaitAsync(LocalCluster cluster, Started node, CancellationToken cancellation)
    {
        var problem = await cluster.WaitReadyAsync(node, LocalCluster.StartTimeout, cancellation, terminal.Error);
        if (options.Json) return problem;
        if (problem is { Running: true })
            terminal.Error.WriteLine(
                $"{node.Node} is running but not ready: "
                + NodeMessage.WithoutName(node.Node, problem.Reason));
        else if (problem is not null) terminal.Error.WriteLine(problem.Reason);
        return problem;
    }

    private void Example(Server first, string? redis)
    {
        var (kv, isOpen) = (new Installation(terminal.Environment).Command, home.CertificateFolder is null);
        terminal.Out.WriteLine("Try:");
        if (isOpen) // with TLS, other clients need the CA and a token
        {
            terminal.Out.WriteLine($"  curl -X PUT {first.Address}/hello -H 'Content-Type: application/json' \\");
            terminal.Out.WriteLine("       -d '{\"value\": \"world\"}'");
            terminal.Out.WriteLine($"  curl {first.Address}/hello");
        }
        else terminal.Out.WriteLine($"  {kv} set hello world");
        terminal.Out.WriteLine($"  {kv} get hello");
        if (redis is not null && isOpen) terminal.Out.WriteLine($"  redis-cli -u redis://{redis} get hello");
        terminal.Out.WriteLine($"or the console, in a browser: {first.Address}/_/ui");
    }
}

/// <summary>Prints a line whenever a node changes state.</summary>
internal sealed class NodeStateReporter(Terminal terminal, LocalCluster cluster, bool json)
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(500);
    private readonly Dictionary<string, string> _states = [];

    public async Task RunAsync(CancellationToken cancellation)
    {
        foreach (var node in cluster.Names) _states[node] = "ready";
        while (true)
        {
            cluster.ReadFile();
            foreach (var node in cluster.Names) Report(await cluster.ReportAsync(node, cancellation));
            await Task.Delay(PollInterval, terminal.Time, cancellation);
        }
    }

    private void Report(NodeReport report)
    {
        var state = Screens.State(report);
        if (_states.GetValueOrDefault(report.Node) == state) return;
        _states[report.Node] = state;
        if (json)
        {
            Print.NodeState(terminal, report.Node, state, report.Status?.Problem);
            return;
        }
        var why = report.Status?.Problem is { } problem ? ": " + NodeMessage.WithoutName(report.Node, problem) : "";
        terminal.Out.WriteLine($"{terminal.Time.GetLocalNow():HH:mm:ss} {report.Node} {Screens.Sentence(state)}{why}");
    }
}
