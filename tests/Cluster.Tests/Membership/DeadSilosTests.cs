using System.Net;
using System.Net.Sockets;
using Orleans.Runtime;
using OrleansKv.Cluster.Tests.Support;
using OrleansKv.Hosting.Options;
using OrleansKv.Silo.Membership;

namespace OrleansKv.Cluster.Tests.Membership;

/// <summary>The silos in the table when a node starts; nothing listens at their addresses.</summary>
public sealed class DeadSilosTests
{
    private static readonly IPEndPoint Self = new(IPAddress.Loopback, FreePorts.Next());

    /// <summary>A firewall may refuse the connections of one silo to another that is healthy.</summary>
    [Theory]
    [InlineData(true, SiloStatus.Active)]
    [InlineData(false, SiloStatus.Dead)]
    public async Task A_silo_that_refuses_connections_is_dead_only_if_its_heartbeats_have_stopped(
        bool beats, SiloStatus status)
    {
        var table = new OneSilo("B", new(IPAddress.Loopback, FreePorts.Next())) { Beats = beats };
        await MarkAsync(table);
        Assert.Equal(status, table.Status);
    }

    [Theory]
    [InlineData("A", false)]
    [InlineData("B", true)]
    public async Task Earlier_silos_of_the_node_and_of_its_address_are_dead(string name, bool isAtSelf)
    {
        var address = isAtSelf ? Self : new(IPAddress.Loopback, FreePorts.Next());
        var table = new OneSilo(name, address) { Beats = true };
        await MarkAsync(table);
        Assert.Equal(SiloStatus.Dead, table.Status);
    }

    [Fact]
    public async Task A_silo_is_marked_although_another_changes_the_table_at_the_same_time()
    {
        var table = new OneSilo("A", Self) { Races = 2 };
        await MarkAsync(table);
        Assert.Equal(SiloStatus.Dead, table.Status);
    }

    /// <summary>In a copy of a store, which has the rows of the silos that it was copied from.</summary>
    [Theory]
    [InlineData(true, SiloStatus.Active)]
    [InlineData(false, SiloStatus.Dead)]
    public async Task A_silo_that_answers_elsewhere_than_the_cluster_file_says_is_dead_without_heartbeats(
        bool isInFile, SiloStatus status)
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        var address = (IPEndPoint)listener.LocalEndpoint;
        var table = new OneSilo("B", address);
        await MarkAsync(table, isInFile ? address : new(IPAddress.Loopback, FreePorts.Next()));
        Assert.Equal(status, table.Status);
    }

    [Fact]
    public async Task After_a_failed_join_a_silo_with_heartbeats_stays()
    {
        var table = new OneSilo("B", new(IPAddress.Loopback, FreePorts.Next())) { Beats = true };
        await DeadSilos.MarkSilentAsync(table, new SkippedTime(), CancellationToken.None).Soon();
        Assert.Equal(SiloStatus.Active, table.Status);
    }

    private static Task MarkAsync(OneSilo table, IPEndPoint? b = null)
    {
        var nodes = new Dictionary<NodeId, NodeAddress>
        {
            [NodeId.Parse("A")] = new("localhost:1", "localhost:2", $"{Self}"),
            [NodeId.Parse("B")] = new("localhost:1", "localhost:2", $"{b ?? table.Address}"),
        };
        var store = new StoreSilos(new(NodeId.Parse("A"), "", nodes, new()), TimeProvider.System);
        return DeadSilos.MarkAsync(table, Self, "A", store, new SkippedTime(), CancellationToken.None).Soon();
    }
}
