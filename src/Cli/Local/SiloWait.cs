namespace OrleansKv.Cli.Local;

/// <summary>
/// Waits for the silos of nodes that are ready. A node serves before its silo has joined, but more slowly, without
/// grains, and not to Orleans clients.
/// </summary>
/// <param name="loggedReason">Why the silo of a node failed to start; null if its log does not say.</param>
internal sealed class SiloWait(
    TimeProvider time, Func<string, CancellationToken, Task<ClusterStatus?>> statusOf,
    Func<string, string?> loggedReason)
{
    /// <summary>A node gives its silo as long to start.</summary>
    public static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(30);

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(200);

    /// <summary>Returns once all silos are up and know of each other, or waiting is of no more use.</summary>
    /// <returns>A warning for each node whose silo is not up.</returns>
    public async Task<IReadOnlyList<string>> RunAsync(IReadOnlyList<string> nodes, CancellationToken cancellation)
    {
        var start = time.GetTimestamp();
        while (true)
        {
            var all = await Task.WhenAll(nodes.Select(node => statusOf(node, cancellation)));
            if ((all.All(IsSettled) && AgreeOnOwners(all)) || time.GetElapsedTime(start) >= MaxWait)
                return [.. nodes.Zip(all, Warning).OfType<string>()];
            await Task.Delay(PollInterval, time, cancellation);
        }
    }

    /// <summary>A silo that was refused needs the operator.</summary>
    private static bool IsSettled(ClusterStatus? status) =>
        status is { Silo: not ("starting" or "down") } or { ProblemCode: ProblemCodes.SiloRefused };

    private static bool AgreeOnOwners(ClusterStatus?[] all) =>
        all.Where(status => status?.Silo == "up").DistinctBy(status => string.Concat(status!.Owners ?? [])).Count() < 2;

    private string? Warning(string node, ClusterStatus? status)
    {
        if (status is null) return $"{node} was ready, but no longer answers. See 'kv doctor'.";
        if (status.Silo is not ("starting" or "down")) return null;
        var reason = status switch
        {
            { ProblemCode: ProblemCodes.SiloRefused, Problem: { } problem } => problem,
            { Silo: "down" } => loggedReason(node) ?? "it has failed, see the node's log",
            _ => $"it is still starting after {MaxWait.TotalSeconds:0} s",
        };
        return $"The silo of {node} is not up: {reason.TrimEnd('.')}. {node} serves without grains and keeps trying; "
            + "until then, Orleans clients cannot use its gateway.";
    }
}
