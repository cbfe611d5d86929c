using OrleansKv.Cli.Http;

namespace OrleansKv.Cli.Local;

/// <summary>
/// Waits for the silos of nodes that are ready. A node serves before its silo has joined, but more slowly, without
/// grains, and not to Orleans clients.
/// </summary>
/// <param name="loggedReason">Why the silo of a node failed to start; null if its log does not say.</param>
internal sealed class SiloWait(
    TimeProvider time, Func<string, CancellationToken, Task<NodeReport>> reportOf, Func<string, string?> loggedReason)
{
    /// <summary>The longest wait for the silos, which matches a node's own timeout for starting its silo.</summary>
    private static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(30);

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(200);

    /// <summary>
    /// Returns once all silos are up and agree on which nodes own keys, or further waiting is useless.
    /// </summary>
    /// <param name="progress">Gets a line if there is something to wait for.</param>
    /// <returns>A warning for each silo that is not known to be up; none if a node has ended.</returns>
    public async Task<IReadOnlyList<string>> RunAsync(
        IReadOnlyList<string> nodes, TextWriter progress, CancellationToken cancellation)
    {
        var start = time.GetTimestamp();
        for (var polls = 0; ; polls++)
        {
            var all = await Task.WhenAll(nodes.Select(node => reportOf(node, cancellation)));
            if (all.Any(node => node.Pid is null)) return [];
            if ((all.All(IsDoneStarting) && AgreeOnOwners(all)) || time.GetElapsedTime(start) >= MaxWait)
                return [.. all.Select(Warning).OfType<string>()];
            if (polls == 0) progress.WriteLine("Waiting for the silos.");
            await Task.Delay(PollInterval, time, cancellation);
        }
    }

    private static bool IsDoneStarting(NodeReport node) => node.Status switch
    {
        null => node.Silence?.Kind == SilenceKind.RefusesCaller,
        { ProblemCode: ProblemCodes.SiloRefused } => true, // it needs the operator
        { Silo: "down" } down => down.Process?.UptimeSeconds > MaxWait.TotalSeconds,
        var status => status.Silo != "starting",
    };

    private static bool AgreeOnOwners(NodeReport[] all) => all
        .Where(node => node.Status is { Silo: "up", Owners: not null })
        .DistinctBy(node => string.Concat(node.Status!.Owners!)).Count() < 2;

    private string? Warning(NodeReport report)
    {
        var node = report.Node;
        if (report.Status is not { } status) return $"The silo of {node} could not be checked: {report.NoAnswer}";
        if (status.Silo is not ("starting" or "down")) return null;
        var reason = status switch
        {
            { ProblemCode: ProblemCodes.SiloRefused, Problem: { } problem } => problem,
            { Silo: "down" } => loggedReason(node) ?? "the node's log has the reason",
            _ => $"it is still starting after {MaxWait.TotalSeconds:0} s",
        };
        return $"The silo of {node} is not up: {reason.TrimEnd('.')}. {node} serves without grains and keeps trying; "
            + "until then, Orleans clients cannot use its gateway.";
    }
}
