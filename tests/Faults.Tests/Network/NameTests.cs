using Xunit.Abstractions;

namespace OrleansKv.Faults.Network;

/// <summary>Three hosts that are configured by their names only, with their membership in the store itself.</summary>
/// <remarks>docs/configuration.md, Addresses.</remarks>
public sealed class NameTests(ITestOutputHelper output)
{
    [NetworkFact]
    public async Task Nodes_find_each_other_by_name_also_after_a_name_has_moved_to_another_address()
    {
        using var network = new TestNetwork(1);
        using var hosts = new NamedHosts(network, "A", "B", "C");
        await using var cluster = new LocalCluster(hosts, membership: "quorum");
        try
        {
            await cluster.StartAsync();
            await LocalCluster.SeeSilosAsync(3, cluster.Nodes);
            await ServesAsync(cluster, "1");

            await cluster.C.KillAsync();
            hosts.Move("C");
            cluster.C.Start();
            await cluster.JoinedAsync();
            await LocalCluster.SeeSilosAsync(3, cluster.Nodes);
            await ServesAsync(cluster, "2");
        }
        finally
        {
            output.WriteLine(cluster.Log);
        }
    }

    private static async Task ServesAsync(LocalCluster cluster, string value)
    {
        foreach (var node in cluster.Nodes) (await node.Client.PutAsync(node.Name, value)).MustSucceed();
        foreach (var node in cluster.Nodes)
            foreach (var key in cluster.Nodes.Select(other => other.Name))
                Assert.Equal(value, (await node.Client.GetAsync(key)).MustBe(200).Value());
    }
}
