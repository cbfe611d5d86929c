using OrleansKv.Hosting.Options;

namespace OrleansKv.Hosting.Tests;

/// <summary>A node that is not named is the one whose address is that of its machine.</summary>
/// <remarks>docs/configuration.md, Options.</remarks>
public sealed class MachineTests
{
    [Theory]
    [InlineData("kv2", "kv1,kv2,kv3", "B")]
    [InlineData("KV3", "kv1.example.com,kv2.example.com,kv3.example.com", "C")]
    [InlineData("kv1.example.com", "kv1,kv2,kv3", "A")]
    [InlineData("kv-0", "kv-0.kv.default.svc.cluster.local,kv-1.kv.default.svc.cluster.local", "A")]
    [InlineData("other", "10.0.0.1,10.0.0.2,10.0.0.3", "B")]
    [InlineData("other", "fe80::1,fe80::2", "B")]
    [InlineData("other", "localhost", "A")]
    public void The_node_of_a_machine_is_found_by_name_or_address(string machine, string nodes, string expected) =>
        Assert.Equal(expected, $"{NodeStart.With([], NodeStart.Machine(machine, ("ORLEANSKV_NODES", nodes))).Node}");

    [Theory]
    [InlineData("kv", "kv1,kv2,kv3", "this machine, kv, is not among the nodes at kv1, kv2, kv3: name the node")]
    [InlineData("kv1", "kv1.a.example,kv1.b.example", "the nodes A, B are all on this machine: name the node")]
    [InlineData("kv1", "127.0.0.1,127.0.0.2", "the nodes A, B are all on this machine")]
    public void It_is_refused_unless_exactly_one_matches(string machine, string nodes, string reason)
    {
        var here = NodeStart.Machine(machine, ("ORLEANSKV_NODES", nodes));
        var error = Assert.Throws<StartException>(() => NodeStart.With([], here));
        Assert.StartsWith(reason, error.Message, StringComparison.Ordinal);
        Assert.Equal("B", $"{NodeStart.With(["--node", "B"], here).Node}");
    }

    [Fact]
    public void The_own_name_and_addresses_are_found()
    {
        var machine = Machine.Current();
        Assert.NotEmpty(machine.Name);
        Assert.Contains(System.Net.IPAddress.Loopback, machine.Addresses);
    }
}
