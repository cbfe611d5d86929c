using Xunit.Abstractions;

namespace OrleansKv.Processes;

/// <summary>A node starts at another address, which its peers learn later, as from the DNS of Kubernetes.</summary>
[Tier(2)]
public sealed class MovedNodeTests(ITestOutputHelper output) : ClusterTest(output)
{
    [Fact]
    public async Task A_node_that_has_moved_is_ready_only_once_its_peers_reach_it()
    {
        var cluster = NewCluster(hasSilos: false);
        await cluster.StartAsync();
        await cluster.A.KillAsync();
        var moved = (await File.ReadAllTextAsync(cluster.Config)).Replace(cluster.A.Peer, FreePorts.NextAddress());
        var own = Path.Combine(cluster.Home, "moved.json");
        await File.WriteAllTextAsync(own, moved);
        cluster.A.Start(own);

        await Poll.UntilAsync("A serves", async () => (await cluster.A.Client.PutAsync("k", "1")).IsSuccess);
        Assert.Contains("not-reached", (await cluster.A.Client.GetAsync("/_/health/ready")).MustBe(503).Body);
        await File.WriteAllTextAsync(cluster.Config, moved);
        await cluster.ReadyAsync();
    }
}
