using System.Text.Json;

namespace OrleansKv.Cli.Clusters;

/// <summary>The nodes of a home: those of a new cluster, and how kv calls them.</summary>
internal static class HomeNodes
{
    private const string Loopback = "127.0.0.1";

    private static readonly string[] Names = ["A", "B", "C"];

    /// <summary>Three nodes on this machine, at consecutive ports.</summary>
    /// <param name="database">The database with the membership of the silos; null: it is in the store itself.</param>
    /// <param name="isFree">Whether a port can be a Redis port; null: the nodes get none.</param>
    public static ClusterFile New(int basePort, MembershipOptions? database = null, Func<int, bool>? isFree = null)
    {
        var redis = isFree is null ? null : FirstRedisPort(basePort, isFree);
        var nodes = new SortedDictionary<string, NodeAddress>(StringComparer.Ordinal);
        foreach (var (i, name) in Names.Index())
            nodes[name] = NodeAddress.At(Loopback, basePort + i) with
            {
                Redis = redis is null ? null : $"{Loopback}:{redis + i}",
            };
        return new(nodes, database is null
            ? JsonSerializer.SerializeToElement(MembershipOptions.Quorum.Invariant, ClusterJson.Default.String)
            : JsonSerializer.SerializeToElement(database, ClusterJson.Default.MembershipOptions));
    }

    public static IReadOnlyList<Server> Servers(this ClusterFile file) => [.. file.Nodes.Keys.Select(file.Server)];

    public static Server Server(this ClusterFile file, string node) =>
        new(node, $"{(file.Tls is null ? "http" : "https")}://{file.Nodes[node].Http}");

    /// <summary>
    /// 63 above the HTTP ports: within the range of the cluster and away from round numbers, where other clusters
    /// begin. If one is taken, they are 73, 83 or 93 above, or there are none.
    /// </summary>
    private static int? FirstRedisPort(int basePort, Func<int, bool> isFree)
    {
        for (var first = basePort + 63; first < basePort + 100; first += 10)
            if (Enumerable.Range(first, Names.Length).All(isFree))
                return first;
        return null;
    }
}
