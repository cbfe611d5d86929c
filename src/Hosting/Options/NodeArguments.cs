using System.Net;
using OrleansKv.Hosting.Network;
using OrleansKv.Replication.Cluster;

namespace OrleansKv.Hosting.Options;

/// <summary>The settings with which a node is started.</summary>
/// <param name="Data">The data folder.</param>
/// <param name="LogLimit">The size limit of the log file, in MiB; null for no limit.</param>
internal sealed record NodeArguments(ClusterSettings File, NodeId Node, string Data, int? LogLimit = null)
{
    /// <inheritdoc cref="NodeOptions.Restore"/>
    public string? Restore { get; init; }

    /// <exception cref="StartException">An option is missing, unknown or wrong.</exception>
    public static NodeArguments Of(Settings given, Machine machine)
    {
        var file = ClusterSettings.Of(given);
        var node = given.Text("node") is { } name ? NodeId.Parse(name) : machine.NodeAmong(file.Nodes);
        var logLimit = (int?)given["log-limit"]?.Value.GetValue<long>();
        return new(file, node, given.Text("data") ?? OptionTable.DefaultData, logLimit)
        {
            Restore = given.Text("restore") is { Length: > 0 } backup ? backup : null,
        };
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
        var options = new NodeOptions(Node, Data, File.Nodes, File.Timing, File.Disk) { Backup = File.Backup }
            .Validated();
        Exposure.Check(options, File);
        return options with { Certificates = File.Tls?.Open(Node), Restore = Restore };
    }
}

/// <summary>
/// Keeps a node without TLS, and so without authentication, from listening beyond loopback, unless the operator allows
/// it.
/// </summary>
internal static class Exposure
{
    /// <exception cref="StartException">Another machine could reach a port that asks for no credentials.</exception>
    public static void Check(NodeOptions options, ClusterSettings file)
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
                    + " \"tls\" (see 'Securing a cluster' in docs/installing.md); --insecure allows it");
    }
}
