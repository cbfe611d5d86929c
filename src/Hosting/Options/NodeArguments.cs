using System.Collections;
using System.Net;
using System.Net.NetworkInformation;
using OrleansKv.Hosting.Network;
using OrleansKv.Replication.Cluster;

namespace OrleansKv.Hosting.Options;

/// <summary>With what a node is started.</summary>
/// <param name="Data">The data folder.</param>
/// <param name="LogLimit">In MiB; null: the node does not limit its log.</param>
public sealed record NodeArguments(ClusterFile File, NodeId Node, string Data, int? LogLimit = null)
{
    /// <exception cref="StartException">An option is missing, unknown or wrong.</exception>
    public static NodeArguments Of(Settings given, Machine machine)
    {
        var file = ClusterFile.Of(given);
        var node = given.Text("node") is { } name ? NodeId.Parse(name) : machine.NodeAmong(file.Nodes);
        var logLimit = (int?)given["log-limit"]?.Value.GetValue<long>();
        return new(file, node, given.Text("data") ?? OptionTable.DefaultData, logLimit);
    }

    /// <summary>The node name to show in an error about the arguments.</summary>
    public static string NameIn(string[] arguments, Machine machine)
    {
        var given = arguments.SkipWhile(argument => argument != "--node").ElementAtOrDefault(1)
            ?? machine.Variables.GetValueOrDefault("ORLEANSKV_NODE");
        return NodeId.TryParse(given, out var node) ? node.ToString() : "The node";
    }

    /// <exception cref="StartException">The node cannot run with this file; the message says why.</exception>
    public NodeOptions Options()
    {
        var options = new NodeOptions(Node, Data, File.Nodes, File.Timing, File.Disk).Validated();
        Exposure.Check(options, File);
        return options with { Certificates = File.Tls?.Open(Node) };
    }
}

/// <summary>What a node finds on its machine when it starts.</summary>
/// <param name="Name">The host name.</param>
/// <param name="Variables">Those of the environment that begin with ORLEANSKV_.</param>
public sealed record Machine(
    string Name, IReadOnlyCollection<IPAddress> Addresses, IReadOnlyDictionary<string, string> Variables)
{
    public static Machine Current() => new(
        Dns.GetHostName(),
        [.. NetworkInterface.GetAllNetworkInterfaces()
            .SelectMany(network => network.GetIPProperties().UnicastAddresses).Select(own => own.Address)],
        Environment.GetEnvironmentVariables().Cast<DictionaryEntry>()
            .Where(variable => $"{variable.Key}".StartsWith(NodeOption.Prefix, StringComparison.OrdinalIgnoreCase))
            .ToDictionary(variable => $"{variable.Key}", variable => $"{variable.Value}"));

    /// <summary>The node of this machine: all machines of a cluster can have the same command line.</summary>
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

    /// <summary>One of two names may lack the domain.</summary>
    public bool IsHere(string host) => IPAddress.TryParse(host, out var address)
        ? Addresses.Contains(address) || IPAddress.IsLoopback(address)
        : host.Equals(Name, StringComparison.OrdinalIgnoreCase)
            || host.StartsWith(Name + ".", StringComparison.OrdinalIgnoreCase)
            || Name.StartsWith(host + ".", StringComparison.OrdinalIgnoreCase)
            || host.Equals("localhost", StringComparison.OrdinalIgnoreCase);
}

/// <summary>A node without credentials listens only on this machine, unless the operator says otherwise.</summary>
internal static class Exposure
{
    /// <exception cref="StartException">Another machine could reach a port that asks for no credentials.</exception>
    public static void Check(NodeOptions options, ClusterFile file)
    {
        if (file.Tls is not null || file.Insecure) return;
        var self = options.Self;
        IEnumerable<ListenAddress> ports = [self.HttpListener, self.PeerListener];
        if (self.RedisListener is { } redis) ports = ports.Append(redis);
        if (file.Membership is not null)
            ports = ports.Concat(
                new[] { self.Listen?.Silo ?? self.Silo, self.Listen?.Gateway ?? self.Gateway }
                    .OfType<string>().Select(text => new ListenAddress("silo", text)));
        foreach (var port in ports)
            if (!IPAddress.IsLoopback(port.EndPoint.Address))
                throw new StartException(
                    $"other machines could read and change everything at {port.Text}, because the cluster file has no"
                    + " \"tls\" (see 'Securing a cluster' in docs/operations.md); --insecure allows it");
    }
}
