using System.Net;
using System.Text.Json;

namespace OrleansKv.Cli.Clusters;

/// <summary>Assigns addresses to the nodes of a local cluster, and derives their URLs from the cluster file.</summary>
internal static class HomeNodes
{
    public const int UsualCount = 3;

    private const string Loopback = "127.0.0.1";

    /// <summary>The offset from a node's HTTP port to the highest port that the node uses.</summary>
    private const int PortSpan = 300;

    /// <summary>The distance between the first HTTP port and the first Redis port.</summary>
    private const int RedisOffset = 63;

    /// <summary>Builds the cluster file for a new local cluster, whose nodes get consecutive ports.</summary>
    /// <param name="database">The database with the membership of the silos; null: it is in the store itself.</param>
    /// <param name="isFree">Whether a port can be a Redis port; null: the nodes get none.</param>
    public static ClusterFile New(
        int basePort, MembershipOptions? database = null, Func<int, bool>? isFree = null, int count = UsualCount)
    {
        if (basePort + PortSpan + count - 1 > IPEndPoint.MaxPort)
            throw CliException.Usage($"{count} nodes need ports up to {PortSpan + count - 1} above --ports: lower it.");
        var redis = isFree is null ? null : FirstRedisPort(basePort, isFree, count);
        var nodes = new SortedDictionary<string, NodeAddress>(StringComparer.Ordinal);
        for (var i = 0; i < count; i++)
            nodes[$"{(char)('A' + i)}"] = NodeAddress.At(Loopback, basePort + i) with
            {
                Redis = redis is null ? null : $"{Loopback}:{redis + i}",
            };
        return new(nodes, database is null
            ? JsonSerializer.SerializeToElement(MembershipOptions.Quorum.Invariant, ClusterJson.Default.String)
            : JsonSerializer.SerializeToElement(database, ClusterJson.Default.MembershipOptions));
    }

    /// <summary>
    /// Chooses the addresses for an additional node: the base ports plus the offset of its letter, or the next free
    /// ones. It gets the same kinds of ports as the first node.
    /// </summary>
    /// <exception cref="CliException">None are free.</exception>
    public static NodeAddress Further(ClusterFile file, string name, Func<int, bool> isFree)
    {
        var (first, model) = file.Nodes.First();
        var (basePort, host) = (file.BasePort(), new Uri($"http://{model.Http}").Host);
        var used = file.Nodes.Values.SelectMany(PortsOf).ToHashSet();
        for (var offset = Offset(name); offset < RedisOffset; offset++)
        {
            var address = NodeAddress.At(host, basePort + offset) with
            {
                Redis = model.Redis is null ? null : $"{host}:{PortOf(model.Redis) - Offset(first) + offset}",
            };
            if (model.Silo is null) address = address with { Silo = null, Gateway = null };
            if (PortsOf(address).All(port => port <= IPEndPoint.MaxPort && !used.Contains(port) && isFree(port)))
                return address;
        }
        throw CliException.Usage(
            $"There are no free ports for {name} above {basePort}: add it to the cluster file with its addresses, and "
            + "repeat the command.");
    }

    /// <summary>The cluster's base port: the HTTP port of node A, even if that node was removed.</summary>
    public static int BasePort(this ClusterFile file) =>
        PortOf(file.Nodes.First().Value.Http) - Offset(file.Nodes.First().Key);

    public static IReadOnlyList<Server> Servers(this ClusterFile file) => [.. file.Nodes.Keys.Select(file.Server)];

    public static Server Server(this ClusterFile file, string node) =>
        new(node, $"{(file.Tls is null ? "http" : "https")}://{file.Nodes[node].Http}");

    private static int Offset(string node) => NodeId.TryParse(node, out var id) ? id.Number - 1 : 0;

    private static int PortOf(string address) =>
        int.TryParse(address.AsSpan(address.LastIndexOf(':') + 1), out var port) ? port : 0;

    private static IEnumerable<int> PortsOf(NodeAddress node) =>
        new[] { node.Http, node.Peer, node.Silo, node.Gateway, node.Redis }.OfType<string>().Select(PortOf);

    /// <summary>
    /// Finds the first of a run of free Redis ports: 63 above the base port, or else 73, 83 or 93; null if all are
    /// taken. These are within the cluster's port range and away from round numbers, where other clusters begin.
    /// </summary>
    private static int? FirstRedisPort(int basePort, Func<int, bool> isFree, int count)
    {
        for (var first = basePort + RedisOffset; first < basePort + 100; first += 10)
            if (Enumerable.Range(first, count).All(isFree))
                return first;
        return null;
    }
}
