using OrleansKv.Client.Retrying;

namespace OrleansKv.Cli.Local;

/// <summary>Stops and kills nodes and reports how they ended.</summary>
internal static class Stopping
{
    public static async Task StopAllAsync(Terminal terminal, LocalCluster cluster, bool json)
    {
        using var held = cluster.Home.Lock();
        // All nodes in parallel, because each takes a while to leave the cluster. Not cancelable: a partial stop
        // is of no use.
        await Task.WhenAll(cluster.Names.Select(n => StopAsync(terminal, cluster, n, json)));
    }

    public static async Task StopAsync(Terminal terminal, LocalCluster cluster, string node, bool json)
    {
        var end = await cluster.StopAsync(node, CancellationToken.None);
        Report(terminal, node, end, OfStop(cluster, node, end), json);
    }

    public static async Task KillAsync(Terminal terminal, LocalCluster cluster, string node, bool json)
    {
        var end = await cluster.KillAsync(node, CancellationToken.None);
        Report(terminal, node, end, OfKill(node, end), json);
    }

    public static string OfStop(LocalCluster cluster, string node, Stopped end) => end switch
    {
        Stopped.WasNotRunning => $"{node} was not running",
        Stopped.Cleanly => $"{node} stopped",
        _ => $"{node} did not stop within {cluster.StopTimeout.TotalSeconds:0} s and was killed",
    };

    public static string OfKill(string node, Stopped end) =>
        end == Stopped.WasNotRunning ? $"{node} was not running" : $"{node} killed";

    private static void Report(Terminal terminal, string node, Stopped end, string text, bool json)
    {
        if (!json)
        {
            terminal.Out.WriteLine(text);
            return;
        }
        Print.Json(terminal.Out, w =>
        {
            w.WriteString("node", node);
            w.WriteString("ended", end switch
            {
                Stopped.WasNotRunning => "was-not-running",
                Stopped.Cleanly => "stopped",
                _ => "killed",
            });
        });
    }
}

/// <summary>Reports how the start of a node ended, as text or as JSON.</summary>
internal sealed class StartReport(Terminal terminal, LocalCluster cluster, bool json)
{
    /// <param name="problem">Null if the node serves, or was already running.</param>
    public void Report(Started node, NotReady? problem)
    {
        if (json) ReportJson(node, problem);
        else if (problem is { Running: false, Reason: var reason }) terminal.Error.WriteLine(reason);
        else if (problem is { Reason: var why })
            terminal.Error.WriteLine(
                $"{node.Node} is running (pid {node.Pid}) but not ready: {NodeMessage.WithoutName(node.Node, why)}");
        else if (!node.Fresh) terminal.Out.WriteLine($"{node.Node} is already running (pid {node.Pid}).");
        else terminal.Out.WriteLine(
            $"{node.Node} is ready at {cluster.Server(node.Node).Address} (pid {node.Pid}).");
    }

    private void ReportJson(Started node, NotReady? problem) => Print.Json(terminal.Out, w =>
    {
        w.WriteString("node", node.Node);
        w.WriteString("state", problem switch
        {
            null => node.Fresh ? "ready" : "already-running",
            { Running: true } => "not-ready",
            _ => "ended",
        });
        w.WriteString("url", cluster.Server(node.Node).Address);
        if (problem is not { Running: false }) w.WriteNumber("pid", node.Pid);
        if (problem is not null) w.WriteString("problem", problem.Reason);
    });
}
