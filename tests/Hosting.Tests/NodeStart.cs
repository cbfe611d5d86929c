using System.Net;
using OrleansKv.Hosting.Options;

namespace OrleansKv.Hosting.Tests;

/// <summary>Reads the options of a node as the node program does, on a machine of the test's choice.</summary>
internal static class NodeStart
{
    public static NodeArguments With(string[] arguments, params (string Name, string Value)[] variables) =>
        With(arguments, Machine("kv2", variables));

    public static NodeArguments With(string[] arguments, Machine machine) =>
        NodeArguments.Of(Settings.Read(new OptionTable(new Limited()), arguments, machine), machine);

    public static Machine Machine(string name, params (string Name, string Value)[] variables) => new(
        name, [IPAddress.Parse("10.0.0.2"), IPAddress.Loopback, IPAddress.Parse("fe80::2")],
        variables.ToDictionary(variable => variable.Name, variable => variable.Value));

    /// <summary>In the place of the limits of the HTTP interface, which this project does not know.</summary>
    private sealed class Limited
    {
        [OptionRange(1, 100, "requests")]
        public int MaxRequests { get; set; } = 10;
    }
}
