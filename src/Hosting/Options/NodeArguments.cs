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
