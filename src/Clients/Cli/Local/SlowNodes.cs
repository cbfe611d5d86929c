namespace OrleansKv.Cli.Local;

/// <summary>Finds the nodes that the cluster reports as slow, for 'kv status' and 'kv doctor'.</summary>
internal static class SlowNodes
{
    /// <summary>
    /// Returns a status row for each slow node, preferring the node's own report to a peer's report about it.
    /// </summary>
    public static IEnumerable<NodeStatus> In(IEnumerable<ClusterStatus?> statuses) => statuses
        .SelectMany(status => status?.Nodes ?? [])
        .Where(row => row.Slow is not null)
        .OrderBy(row => row.Node, StringComparer.Ordinal)
        .ThenByDescending(row => row.State == "self")
        .DistinctBy(row => row.Node);

    public static string Describe(NodeStatus slow) => $"{slow.Node} is slow, and owns no keys: {slow.Slow}";
}
