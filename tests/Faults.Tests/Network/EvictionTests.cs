using System.Diagnostics;
using Xunit.Abstractions;

namespace OrleansKv.Faults.Network;

/// <summary>
/// A running silo that the others cannot reach; tests/Cluster.Tests covers killed and stopped ones.
/// </summary>
public sealed class EvictionTests(ITestOutputHelper output)
{
    /// <summary>The membership is in the store itself, as on several machines.</summary>
    [NetworkFact]
    public async Task Only_a_silo_that_is_cut_off_is_evicted_within_seconds_and_it_rejoins()
    {
        using var network = new TestNetwork(1);
        await using var cluster = new LocalCluster(network, membership: "quorum");
        await cluster.StartAsync();
        await LocalCluster.SeeSilosAsync(3, cluster.Nodes);

        var since = Stopwatch.GetTimestamp();
        foreach (var other in cluster.AllBut(cluster.B)) network.Between("B", other.Name, Wire.Cut);
        await LocalCluster.SeeSilosAsync(2, cluster.AllBut(cluster.B));
        output.WriteLine($"cut off: evicted after {Stopwatch.GetElapsedTime(since)}");

        network.Heal();
        await LocalCluster.SeeSilosAsync(3, cluster.Nodes);
    }
}
