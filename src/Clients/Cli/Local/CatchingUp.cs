using OrleansKv.Client.Retrying;

namespace OrleansKv.Cli.Local;

/// <summary>
/// Waits until a node serves, is connected to all others, has examined all their changes, and its silo is up: then
/// another node may be stopped without any client noticing.
/// </summary>
internal sealed class CatchingUp(TimeProvider time, Func<string, CancellationToken, Task<ClusterStatus?>> statusOf)
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(100);

    /// <summary>How long to wait without progress. The wait starts over whenever the lag reaches a new low.</summary>
    private static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(60);

    /// <summary>
    /// Checks whether a node that sends no status is converting or restoring its store. The wait for that has no limit.
    /// </summary>
    public Func<string, CancellationToken, Task<bool>> IsConverting { get; init; } = (_, _) => Task.FromResult(false);

    /// <returns>The nodes without those that were removed or have not been added, which never catch up.</returns>
    public async Task<IReadOnlyList<string>> MembersAsync(IReadOnlyList<string> nodes, CancellationToken cancellation)
    {
        var answers = await Task.WhenAll(nodes.Select(node => statusOf(node, cancellation)));
        var newest = StatusVoters.Newest(answers);
        string[] members =
        [
            .. nodes.Where((node, i) =>
                !NodeId.TryParse(answers[i]?.Node ?? node, out var name) || newest?.HasMember($"{name}") != false),
        ];
        return members.Length > 0 ? members : nodes;
    }

    /// <returns>Null when the node has caught up; otherwise why not.</returns>
    public async Task<string?> WaitAsync(string node, CancellationToken cancellation)
    {
        var (least, since) = (long.MaxValue, time.GetTimestamp());
        while (true)
        {
            var status = await statusOf(node, cancellation);
            if (status is { Ready: true } && LaggingPeer(status) is null && (status.Silo is "up" or "none"))
                return null;
            if (status?.Removed == true) return Reason(node, status);
            if (status is null && await IsConverting(node, cancellation)) since = time.GetTimestamp();
            if (status?.Nodes.Max(n => n.Lag) is { } lag && lag < least)
                (least, since) = (lag, time.GetTimestamp());
            if (time.GetElapsedTime(since) > MaxWait) return Reason(node, status);
            await Task.Delay(PollInterval, time, cancellation);
        }
    }

    /// <returns>A node whose changes are not all known yet; null when there is none.</returns>
    private static NodeStatus? LaggingPeer(ClusterStatus status) =>
        status.Nodes.FirstOrDefault(n =>
            n.State is not "self" && status.HasMember(n.Node) && (n.State is not "up" || n.CaughtUp is not true));

    private static string Reason(string node, ClusterStatus? status)
    {
        var seconds = MaxWait.TotalSeconds;
        if (status is null) return $"{node} does not answer";
        if (!status.Ready) return $"{node} is not ready: {NodeMessage.WithoutName(node, status.Problem ?? "")}";
        return LaggingPeer(status) is { } other
            ? $"{node} has not caught up with {other.Node} ({other.State}) within {seconds:0} s"
            : $"the silo of {node} is {status.Silo} after {seconds:0} s";
    }
}
