using OrleansKv.Cli.Clusters;
using OrleansKv.Client.Retrying;

namespace OrleansKv.Cli.Local;

/// <summary>'restart': all nodes at the same time, or one after another while the others serve.</summary>
internal sealed class RestartCommand(Terminal terminal, Home home, bool json)
{
    /// <summary>
    /// How long the first restarted node runs before the last one stops. Nodes keep a busy key's older operation ids
    /// only in memory, and a retry needs those of the 6 s before its first attempt (rule R70).
    /// </summary>
    private static readonly TimeSpan IdHistory = TimeSpan.FromSeconds(7);

    /// <summary>
    /// A terminal that defers output errors, so that stopped nodes are started again even if the output pipe closes, as
    /// with "| head".
    /// </summary>
    private readonly Terminal _steady = terminal with { Out = new DeferredErrorWriter(terminal.Out) };

    /// <summary>Stops all nodes and starts them again. The cluster is unavailable in between.</summary>
    public async Task<int> RunAsync(CancellationToken cancellation)
    {
        using (var cluster = new LocalCluster(home, home.Cluster(), terminal.Time))
            await Stopping.StopAllAsync(_steady, cluster, json);
        if (cancellation.IsCancellationRequested)
            throw new CliException(ExitCode.Interrupted, "Interrupted: the nodes are stopped. 'kv up' starts them.");
        var code = await new UpCommand(_steady, home, new(Detach: true, null, json)).RunAsync(cancellation);
        ((DeferredErrorWriter)_steady.Out).Check();
        return code;
    }

    /// <summary>
    /// Restarts the nodes one at a time, and waits for each to be ready and caught up before the next.
    /// </summary>
    public async Task<int> RollAsync(CancellationToken cancellation)
    {
        using var cluster = new LocalCluster(home, home.Cluster(), terminal.Time);
        using var held = home.Lock();
        foreach (var node in cluster.Names) await cluster.CheckPlaceAsync(node, cancellation);
        var program = NodeLauncher.Of(terminal, home);
        var nodes = await cluster.CatchingUp.MembersAsync(cluster.Names, cancellation);
        await CheckAllAsync(cluster, nodes, cancellation);
        var history = Task.CompletedTask;
        var restarted = new List<Started>();
        for (var i = 0; i < nodes.Count; i++)
        {
            if (i == nodes.Count - 1)
            {
                await history;
                // A node may have failed during that wait.
                foreach (var earlier in restarted) await WaitInServiceAsync(cluster, earlier, [nodes[i]], cancellation);
            }
            restarted.Add(await RestartAsync(cluster, program, nodes[i], [.. nodes.Skip(i + 1)], cancellation));
            if (i == 0) history = Task.Delay(IdHistory, terminal.Time, cancellation);
        }
        ((DeferredErrorWriter)_steady.Out).Check();
        return ExitCode.Ok;
    }

    /// <exception cref="CliException">A node is not ready: restarting another one would leave no majority.</exception>
    private static async Task CheckAllAsync(
        LocalCluster cluster, IReadOnlyList<string> nodes, CancellationToken cancellation)
    {
        foreach (var node in nodes)
        {
            var report = await cluster.ReportAsync(node, cancellation);
            if (Screens.State(report) == "ready" && report.Pid is not null) continue;
            var why = report.Status?.Problem is { } problem
                ? NodeMessage.WithName(node, problem)
                : $"{node} {Screens.Sentence(Screens.State(report))}";
            throw new CliException(
                ExitCode.NotReady,
                $"{why.TrimEnd('.')}. No node was restarted: a rolling restart needs all nodes, because the others "
                + $"serve while one restarts. Start it with 'kv server start {node}', or restart all nodes at the "
                + "same time with 'kv restart'.");
        }
        if (nodes.Count > 1 && await cluster.ReportAsync(nodes[0], cancellation) is
            { Status.FeatureLevel: null or < StatusVoters.OldestLevel })
            throw new CliException(
                ExitCode.NotReady,
                "Some nodes run a release before 2.0, which cannot serve beside this one. No node was restarted: "
                + "upgrade all nodes at the same time with 'kv restart'.");
        foreach (var node in nodes)
            if (await cluster.CatchingUp.WaitAsync(node, cancellation) is { } problem)
                throw new CliException(ExitCode.NotReady, $"{problem}. No node was restarted.");
    }

    /// <exception cref="CliException">The node did not come back: no other one may be stopped.</exception>
    private async Task<Started> RestartAsync(
        LocalCluster cluster, NodeLauncher program, string node, string[] left, CancellationToken cancellation)
    {
        var begin = terminal.Time.GetTimestamp();
        var end = await cluster.StopAsync(node, CancellationToken.None);
        if (end == Stopped.Killed) terminal.Error.WriteLine(Stopping.OfStop(cluster, node, end));
        // A stopped node is started again even if the user has pressed Ctrl-C.
        var started = await cluster.StartAsync(node, program, CancellationToken.None);
        await WaitInServiceAsync(cluster, started, left, cancellation);
        Report(started, terminal.Time.GetElapsedTime(begin).TotalSeconds);
        return started;
    }

    /// <summary>Waits until a restarted node is ready and has caught up.</summary>
    /// <param name="left">The nodes that have not been restarted yet.</param>
    /// <exception cref="CliException">The node has ended, or the wait timed out.</exception>
    private static async Task WaitInServiceAsync(
        LocalCluster cluster, Started started, string[] left, CancellationToken cancellation)
    {
        var node = started.Node;
        var notReady = await cluster.WaitReadyAsync(started, LocalCluster.StartTimeout, cancellation);
        var problem = notReady is null
            ? await cluster.CatchingUp.WaitAsync(node, cancellation)
            : notReady.Running ? $"{node} is not ready: {NodeMessage.WithoutName(node, notReady.Reason)}"
            : notReady.Reason;
        if (problem is not null) throw Abandoned(left, problem);
    }

    private static CliException Abandoned(string[] left, string problem)
    {
        var rest = left.Length switch
        {
            0 => "",
            1 => $" {left[0]} was not restarted.",
            _ => $" {string.Join(" and ", left)} were not restarted.",
        };
        return new(
            ExitCode.NotReady,
            $"{problem.TrimEnd('.')}. The rolling restart ends here, because without another node there might be no"
            + $" majority.{rest}");
    }

    private void Report(Started node, double seconds)
    {
        if (!json)
            _steady.Out.WriteLine($"{node.Node} restarted and caught up in {seconds:0.0} s (pid {node.Pid}).");
        else
            Print.Json(_steady.Out, w =>
            {
                w.WriteString("node", node.Node);
                w.WriteString("state", "restarted");
                w.WriteNumber("pid", node.Pid);
                w.WriteNumber("seconds", Math.Round(seconds, 1));
            });
    }
}
