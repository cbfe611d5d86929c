using Xunit.Abstractions;

namespace OrleansKv.Processes;

/// <summary>Nodes are restarted one after another while clients work. docs/operations.md, Rolling restarts.</summary>
[Collection(SharedCollection.Name)]
[Tier(2)]
public sealed class RollingRestartTests(SharedCluster shared, ITestOutputHelper output) : ClusterTest(output)
{
    [Fact]
    public async Task No_client_fails_while_all_nodes_are_restarted_one_after_another()
    {
        var cluster = await WholeAsync(shared);
        using var clients = new SteadyClients(cluster.Nodes);
        await clients.ContinueAsync(operations: 100);
        Print($"longest operations before: {clients.TakeLongest()}");
        foreach (var node in cluster.Nodes)
        {
            Assert.Equal(0, await node.TerminateAsync());
            Print($"while {node.Name} stopped: {clients.TakeLongest()}");
            await cluster.BringBackAsync(node);
            await cluster.CaughtUpAsync(node, underLoad: true);
            Print($"while {node.Name} started: {clients.TakeLongest()}");
            await node.JoinedAsync();
            await clients.ContinueAsync(operations: 100);
            Print($"while its silo joined: {clients.TakeLongest()}");
        }
        await clients.StopAsync();
        Assert.Empty(clients.Failures);
    }
}
