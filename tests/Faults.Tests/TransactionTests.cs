using OrleansKv.Faults.Load;
using OrleansKv.Faults.Network;
using Xunit.Abstractions;

namespace OrleansKv.Faults;

/// <summary>
/// Real nodes are killed, paused and cut off under transactions: every read of the accounts has the same sum, each
/// append is in all of its lists once or in none, and one order explains the lists.
/// </summary>
public sealed class TransactionTests(ITestOutputHelper output)
{
    [Fact]
    public Task Transactions_stay_atomic_and_in_order_through_each_fault() =>
        RunAsync(hasSilos: false, rounds: 1, served: 3);

    [LongFact]
    public Task They_also_do_with_silos_and_each_node_as_the_victim() =>
        RunAsync(hasSilos: true, rounds: 3, served: 15);

    private async Task RunAsync(bool hasSilos, int rounds, int served)
    {
        using var network = TestNetwork.Missing is null ? new TestNetwork(Settings.Seed) : null;
        await using var cluster = new LocalCluster(network, hasSilos: hasSilos, membership: "quorum");
        await cluster.StartAsync();
        await using var load = new TransactionLoad(cluster, network ?? Surroundings.Loopback, Settings.Seed);
        try
        {
            await load.ServedAsync(cluster.Nodes, served);
            for (var round = 0; round < rounds; round++)
            {
                var victim = cluster.Nodes[(Settings.Seed + round) % cluster.Nodes.Count];
                var others = cluster.AllBut(victim);
                await victim.KillAsync();
                await ThenAsync(others, () => victim.Start());
                victim.Pause();
                await ThenAsync(others, victim.Resume);
                if (network is null) continue;
                foreach (var other in others) network.Between(victim.Name, other.Name, Wire.Cut);
                await ThenAsync(others, network.Heal);
                if (rounds == 1) continue;
                network.Between(victim.Name, others[0].Name, Wire.Cut);
                await ThenAsync([others[1]], network.Heal);
                foreach (var other in others) network.Set(victim.Name, other.Name, Wire.Cut);
                await ThenAsync(others, network.Heal);
            }
            await load.PassAsync();
        }
        catch
        {
            output.WriteLine($"Seed {Settings.Seed}\n{cluster.Log}");
            throw;
        }
        output.WriteLine($"{load}");

        // The fault lasts until these nodes have served all keys, also those that its victim had locked.
        async Task ThenAsync(IReadOnlyList<Node> serving, Action repair)
        {
            await load.ServedAsync(serving, served);
            repair();
            await load.ServedAsync(cluster.Nodes, served);
        }
    }
}
