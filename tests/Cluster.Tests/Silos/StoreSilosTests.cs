using System.Net;
using Orleans.Runtime;
using OrleansKv.Cluster.Tests.Support;
using OrleansKv.Hosting.Options;
using OrleansKv.Silo.Membership;

namespace OrleansKv.Cluster.Tests.Silos;

/// <summary>By its name, every cluster has a silo A.</summary>
public sealed class StoreSilosTests
{
    private static readonly NodeId A = NodeId.Parse("A");

    private IPAddress[] _resolved = [];

    [Theory]
    [InlineData("127.0.0.1:3200", "127.0.0.1:3200", true)]
    [InlineData("127.0.0.1:3200", "127.0.0.1:4200", false)]
    [InlineData("127.0.0.1:3200", "10.0.0.1:3200", false)]
    [InlineData("localhost:3200", "127.0.0.1:3200", true)]
    [InlineData("[::1]:3200", "[::1]:3200", true)]
    [InlineData("kv.example:3200", "10.0.0.1:4200", false)]
    public void A_silo_of_this_store_is_at_the_address_in_the_cluster_file(
        string inFile, string address, bool isOurs) =>
        Assert.Equal(isOurs, Of(inFile).Contains(A, Silo(address)));

    [Fact]
    public async Task A_name_is_resolved_again_when_its_node_has_moved()
    {
        var silos = Of("kv.example:3200");
        Assert.True(silos.Contains(A, Silo("10.0.0.1:3200"))); // nothing is known against it
        _resolved = [IPAddress.Parse("10.0.0.1")];
        await silos.ResolveAsync();
        Assert.True(silos.Contains(A, Silo("10.0.0.1:3200")));
        Assert.False(silos.Contains(A, Silo("10.0.0.2:3200")));
        _resolved = [IPAddress.Parse("10.0.0.2")];
        var before = silos.Version;
        await Poll.UntilAsync("the silo is known", () => silos.Contains(A, Silo("10.0.0.2:3200")));
        Assert.NotEqual(before, silos.Version);
    }

    private StoreSilos Of(string address)
    {
        var nodes = new Dictionary<NodeId, NodeAddress> { [A] = new("localhost:1", "localhost:2", address) };
        return new(new(A, "", nodes, new()), new SkippedTime(), _ => Task.FromResult(_resolved));
    }

    private static SiloAddress Silo(string address) => SiloAddress.New(IPEndPoint.Parse(address), 7);
}
