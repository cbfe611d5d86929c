using System.Text.Json;
using System.Text.Json.Nodes;

namespace OrleansKv;

/// <summary>
/// The short form of "nodes" in the cluster file: a host name or IP address stands for the addresses of a node at the
/// default ports, and a list of hosts for the nodes A, B, C and so on. "" keeps the place of a removed node.
/// </summary>
internal static class ShortNodes
{
    /// <returns>The nodes in the long form; what is not in the short form is returned as it is.</returns>
    /// <exception cref="FormatException">An entry is not a host. The message follows the name of the file.</exception>
    public static JsonNode? InFull(JsonNode? nodes) => nodes switch
    {
        JsonArray { Count: > NodeId.Last } hosts =>
            throw new FormatException($"names {hosts.Count} nodes; use 1 to {NodeId.Last}"),
        JsonArray hosts => new JsonObject(
            from host in hosts.Index()
            where HostIn(host.Item) is not ""
            select new KeyValuePair<string, JsonNode?>(
                new NodeId((byte)(host.Index + 1)).ToString(),
                At(HostIn(host.Item) ?? throw NotAHost($"{host.Item?.ToJsonString()}")))),
        JsonObject named => new JsonObject(
            from node in named
            where HostIn(node.Value) is not ""
            select new KeyValuePair<string, JsonNode?>(
                node.Key, HostIn(node.Value) is { } host ? At(host) : node.Value?.DeepClone())),
        _ => nodes?.DeepClone(),
    };

    private static string? HostIn(JsonNode? entry) =>
        entry?.GetValueKind() == JsonValueKind.String ? entry.GetValue<string>() : null;

    private static JsonNode At(string host)
    {
        var inAddress = Uri.CheckHostName(host) switch
        {
            UriHostNameType.Dns or UriHostNameType.IPv4 => host,
            UriHostNameType.IPv6 => host[0] == '[' ? host : $"[{host}]",
            _ => throw NotAHost(host),
        };
        return JsonSerializer.SerializeToNode(NodeAddress.At(inAddress), ClusterJson.Default.NodeAddress)!;
    }

    private static FormatException NotAHost(string text) => new(
        $"has '{text}' among its nodes: use a host name or an IP address without a port, such as kv1.example.com; a"
        + " node with other ports than 3000, 3100, 3200 and 3300 needs its addresses in full");
}
