using System.Collections;
using System.Net;
using System.Net.NetworkInformation;
using OrleansKv.Replication.Cluster;

namespace OrleansKv.Hosting.Options;

/// <summary>The host name, IP addresses and environment of the machine on which a node starts.</summary>
/// <param name="Name">The host name.</param>
/// <param name="Variables">The environment variables that begin with ORLEANSKV_.</param>
internal sealed record Machine(
    string Name, IReadOnlyCollection<IPAddress> Addresses, IReadOnlyDictionary<string, string> Variables)
{
    public static Machine Current() => new(
        Dns.GetHostName(),
        [.. NetworkInterface.GetAllNetworkInterfaces()
            .SelectMany(network => network.GetIPProperties().UnicastAddresses).Select(own => own.Address)],
        Environment.GetEnvironmentVariables().Cast<DictionaryEntry>()
            .Where(variable => $"{variable.Key}".StartsWith(NodeOption.Prefix, StringComparison.OrdinalIgnoreCase))
            .ToDictionary(variable => $"{variable.Key}", variable => $"{variable.Value}"));

    /// <summary>
    /// Finds the node whose address belongs to this machine, so that all machines can use the same command line.
    /// </summary>
    /// <exception cref="StartException">None of the nodes is on this machine, or several are.</exception>
    public NodeId NodeAmong(IReadOnlyDictionary<NodeId, NodeAddress> nodes)
    {
        var here = nodes.Where(node => IsHere(node.Value.PeerHost)).Select(node => node.Key).Order().ToArray();
        const string Advice = "name the node with --node or ORLEANSKV_NODE";
        var hosts = string.Join(", ", nodes.Values.Select(node => node.PeerHost));
        return here switch
        {
            [var node] => node,
            [] => throw new StartException(
                $"this machine, {Name}, is not among the nodes at {hosts}: {Advice}, or correct their addresses"),
            _ => throw new StartException($"the nodes {string.Join(", ", here)} are all on this machine: {Advice}"),
        };
    }

    /// <summary>
    /// Whether a host name or IP address refers to this machine. Names match even if one of them lacks the domain.
    /// </summary>
    public bool IsHere(string host) => IPAddress.TryParse(host, out var address)
        ? Addresses.Contains(address) || IPAddress.IsLoopback(address)
        : host.Equals(Name, StringComparison.OrdinalIgnoreCase)
            || host.StartsWith(Name + ".", StringComparison.OrdinalIgnoreCase)
            || Name.StartsWith(host + ".", StringComparison.OrdinalIgnoreCase)
            || host.Equals("localhost", StringComparison.OrdinalIgnoreCase);
}
