using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization;
using OrleansKv.Hosting.Network;
using OrleansKv.Replication.Cluster;

namespace OrleansKv.Hosting.Options;

/// <summary>Parses the cluster file's "nodes": either a list of hosts, or named nodes with their addresses.</summary>
internal static class NodeList
{
    private static readonly JsonSerializerOptions Format = new(JsonSerializerDefaults.Web)
    {
        AllowDuplicateProperties = false,
        UnmappedMemberHandling = JsonUnmappedMemberHandling.Disallow,
    };

    /// <exception cref="StartException">There are none, or one is not valid.</exception>
    public static IReadOnlyDictionary<NodeId, NodeAddress> Read(Settings given)
    {
        if (given["nodes"] is not { } nodes) throw new StartException(Missing(given));
        var path = nodes.Source;
        if (InFull(nodes) is not JsonObject { Count: > 0 } named)
            throw new StartException($"{path} names no nodes: write \"nodes\": [\"kv1\", \"kv2\", \"kv3\"]");
        var addresses = new Dictionary<NodeId, NodeAddress>();
        foreach (var (name, address) in named)
            if (!addresses.TryAdd(Name(name, path), WithRedis(Checked(name, address, path), given)))
                throw new StartException($"{path} names node {name.ToUpperInvariant()} twice");
        var shared = addresses.Values.GroupBy(a => a.Peer).FirstOrDefault(same => same.Count() > 1);
        return shared is null
            ? addresses
            : throw new StartException($"two nodes in {path} have the same peer address {shared.Key}");
    }

    /// <summary>
    /// Gives a node the common "redis" address, unless it has its own. A common address suits nodes that each run on
    /// their own machine.
    /// </summary>
    private static NodeAddress WithRedis(NodeAddress node, Settings given) =>
        given.Text("redis") is not { } common ? node
        : ListenAddress.TryParse(common, out _, out _) ? node with { Redis = node.Redis ?? common }
        : throw new StartException(
            $"{given.Where("redis")} is '{common}': use a host and a port, such as 127.0.0.1:6379");

    private static string Missing(Settings given) => given.File is { } file
        ? $"the cluster file {file} names no nodes: write \"nodes\": [\"kv1\", \"kv2\", \"kv3\"]"
        : "there is no cluster file: name it with --config or ORLEANSKV_CONFIG, or set ORLEANSKV_NODES=kv1,kv2,kv3";

    private static JsonNode? InFull(Setting nodes)
    {
        try
        {
            return ShortNodes.InFull(nodes.Value);
        }
        catch (FormatException e)
        {
            throw new StartException($"{nodes.Source} {e.Message}", e);
        }
    }

    private static NodeId Name(string text, string path) => NodeId.TryParse(text, out var node)
        ? node
        : throw new StartException($"'{text}' in {path} is not a node name: use one letter, A to Z");

    private static NodeAddress Checked(string name, JsonNode? given, string path)
    {
        if (Parse(name, given, path) is not { Http.Length: > 0, Peer.Length: > 0 } address)
            throw new StartException($"node {name} in {path} needs \"http\" and \"peer\" addresses");
        foreach (var text in new[] { address.Http, address.Peer, address.Silo, address.Gateway, address.Redis })
            if (text is not null && !ListenAddress.TryParse(text, out _, out _))
                throw new StartException(
                    $"address '{text}' of node {name} in {path} is not a host and a port");
        var listen = address.Listen ?? new();
        foreach (var text in new[] { listen.Http, listen.Peer, listen.Silo, listen.Gateway }.OfType<string>())
            if (!ListenAddress.TryParse(text, out _, out _) || !new ListenAddress("", text).IsFixed)
                throw new StartException(
                    $"node {name} in {path} cannot listen on '{text}': use an IP address and a port, such as"
                    + " 10.0.0.1:3000, [::1]:3000 or 0.0.0.0:3000");
        return address;
    }

    private static NodeAddress? Parse(string name, JsonNode? given, string path)
    {
        try
        {
            return given.Deserialize<NodeAddress>(Format);
        }
        catch (JsonException e)
        {
            throw new StartException($"node {name} in {path} is not valid: {JsonErrors.ReasonAndMember(e)}", e);
        }
    }
}
