namespace OrleansKv.Cli.Local;

/// <summary>The nodes that a cluster calls slow, for the status and the doctor.</summary>
internal static class SlowNodes
{
    /// <summary>Returns a row for each slow node: its own if it has answered, and otherwise that of a peer.</summary>
    public static IEnumerable<NodeStatus> In(IEnumerable<ClusterStatus?> statuses) => statuses
        .SelectMany(status => status?.Nodes ?? [])
        .Where(row => row.Slow is not null)
        .OrderBy(row => row.Node, StringComparer.Ordinal)
        .ThenByDescending(row => row.State == "self")
        .DistinctBy(row => row.Node);

    public static string Describe(NodeStatus slow) => $"{slow.Node} is slow, and owns no keys: {slow.Slow}";
}
