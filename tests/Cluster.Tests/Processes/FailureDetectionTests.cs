using OrleansKv.Cluster.Tests.Support;
using OrleansKv.TestKit.Processes;
using Xunit.Abstractions;

namespace OrleansKv.Cluster.Tests.Processes;

/// <summary>The membership table is a SQLite file.</summary>
[Collection(ProcessCollection.Name)]
[Tier(2)]
public sealed class SqliteFailureDetectionTests(SharedProcesses processes, ITestOutputHelper output)
    : FailureDetectionTests(processes, output);

/// <summary>The membership table is in the store itself.</summary>
[Collection(QuorumProcessCollection.Name)]
[Tier(2)]
public sealed class QuorumFailureDetectionTests(QuorumProcesses processes, ITestOutputHelper output)
    : FailureDetectionTests(processes, output)
{
    /// <summary>Afterwards no silo is left that could evict the others.</summary>
    [Fact]
    public async Task After_clears_and_a_kill_of_all_nodes_at_once_all_silos_find_each_other_again()
    {
        for (var i = 0; i < 3; i++)
            Assert.True((await Cluster["A"].Client.ClearAsync()).IsSuccess);
        foreach (var node in ProcessCluster.Names) Cluster[node].Process.Signal(Signals.Kill);
        foreach (var node in ProcessCluster.Names) await Cluster[node].KillAsync();
        foreach (var node in ProcessCluster.Names) Cluster[node].Start();
        Output.WriteLine($"all killed: whole after {await Cluster.WholeAsync()}");
        await ServesAsync(Cluster, "all-killed", "A", "B", "C");
    }
}

/// <summary>Real processes, killed and stopped by signals.</summary>
public abstract class FailureDetectionTests(SharedProcesses processes, ITestOutputHelper output)
{
    private protected ProcessCluster Cluster => processes.Cluster;

    private protected ITestOutputHelper Output => output;

    [Fact]
    public async Task A_killed_silo_is_evicted_and_joins_again_when_it_is_started()
    {
        var cluster = processes.Cluster;
        await cluster.WholeAsync();
        cluster["A"].Process.Signal(Signals.Kill);
        var took = await cluster.EvictedAsync("A");
        output.WriteLine($"killed: evicted after {took}");
        await ServesAsync(cluster, "killed", "B", "C");

        cluster["A"].Start();
        output.WriteLine($"started again: joined after {await cluster.WholeAsync()}");
        await ServesAsync(cluster, "restarted", "A", "B", "C");
    }

    [Fact]
    public async Task A_stopped_silo_is_evicted_and_rejoins_by_itself_when_it_goes_on()
    {
        var cluster = processes.Cluster;
        await cluster.WholeAsync();
        cluster["B"].Pause();
        try
        {
            var took = await cluster.EvictedAsync("B");
            output.WriteLine($"stopped: evicted after {took}");
            await ServesAsync(cluster, "stopped", "A", "C");
        }
        finally
        {
            cluster["B"].Resume();
        }
        output.WriteLine($"continued: rejoined after {await cluster.WholeAsync()}");
        Assert.True(cluster["B"].IsRunning, cluster["B"].Log);
        await ServesAsync(cluster, "continued", "A", "B", "C");
    }

    /// <summary>Each of these nodes takes changes of keys of all owners, and all of them read them.</summary>
    private protected static async Task ServesAsync(ProcessCluster cluster, string round, params string[] nodes)
    {
        for (var i = 0; i < 9; i++)
        {
            var (key, by) = ($"{round}-{i}", nodes[i % nodes.Length]);
            Assert.Equal(201, await cluster.PutAsync(by, key, by));
            foreach (var node in nodes) Assert.Equal(by, await cluster.GetAsync(node, key));
        }
    }
}
