using System.Text;
using OrleansKv.Consensus;
using OrleansKv.Storage;
using Xunit.Abstractions;

namespace OrleansKv.Processes;

/// <summary>'kv verify' over real processes and files, while clients write.</summary>
/// <remarks>docs/internals/protocol/replicas.md, rules R53 to R55.</remarks>
[Tier(2)]
public sealed class VerificationTests(ITestOutputHelper output) : ClusterTest(output)
{
    private const int PerCommit = 2000;

    /// <summary>Set KV_VERIFY_KEYS to try a larger store.</summary>
    private static readonly int Keys =
        int.TryParse(Environment.GetEnvironmentVariable("KV_VERIFY_KEYS"), out var keys)
            ? keys
            : Effort.Of(usually: 6_000, inLongRuns: 20_000);

    [Fact]
    public async Task One_altered_entry_among_many_is_found_and_repaired_while_clients_write()
    {
        var cluster = NewCluster(hasSilos: false);
        await cluster.StartAsync();
        foreach (var node in cluster.Nodes) Assert.Equal(0, await node.TerminateAsync());
        foreach (var node in cluster.Nodes) Fill(node, altered: node == cluster.C ? "k1234" : null);
        await cluster.StartAsync();
        using var clients = new SteadyClients(cluster.Nodes);
        await clients.ContinueAsync(200);
        Assert.Equal("\"wrong\"", await LocalAsync(cluster.C, "k1234"));
        var found = await VerifyAsync(cluster, cluster.A);
        Assert.Contains("'k1234' had a wrong entry on C.", found, StringComparison.Ordinal);
        Assert.Contains("1 differed, 1 repaired", found, StringComparison.Ordinal);
        await cluster.DiagnoseAsync("Wrong entries were found on C (1 key, 1 repaired): check memory and disk there");
        foreach (var node in cluster.Nodes) Assert.Equal("1234", await LocalAsync(node, "k1234"));
        Assert.Contains("no differences", await VerifyAsync(cluster, cluster.B), StringComparison.Ordinal);
        await clients.ContinueAsync(200);
        await clients.StopAsync();
    }

    [LongFact]
    public async Task Whole_replicas_never_differ_whatever_clients_write_and_while_a_node_catches_up()
    {
        var cluster = NewCluster();
        await cluster.StartAsync();
        var load = new MixedLoad(cluster.Nodes, seed: 1);
        for (var turn = 0; turn < 4; turn++)
        {
            if (turn % 3 == 1)
            {
                await cluster.C.KillAsync();
                await load.GoOnAsync(300, TimeSpan.Zero);
                await cluster.C.StartAndServeAsync();
            }
            if (turn == 3) (await cluster.A.Client.ClearAsync()).MustBe(204);
            Assert.Contains(
                "no differences", await VerifyAsync(cluster, cluster.Nodes[turn % 2]), StringComparison.Ordinal);
        }
        await load.StopAsync();
    }

    /// <returns>What the command printed.</returns>
    private async Task<string> VerifyAsync(LocalCluster cluster, Node node)
    {
        await cluster.ReadyAsync();
        var run = await KvCommand.RunAsync(cluster.Home, $"verify --server {node.Http}");
        Print($"{run}");
        Assert.Equal(0, run.Code);
        return run.Output;
    }

    private static async Task<string?> LocalAsync(Node node, string key) =>
        (await node.Client.GetAsync($"{key}?consistency=local")).MustBe(200).Value();

    /// <summary>Writes the same entries to the files of a node that does not run.</summary>
    /// <param name="altered">
    /// This key has another value under the same ballot, as after a defect of memory before the checksum was computed.
    /// </param>
    private static void Fill(Node node, string? altered)
    {
        var ballot = new Ballot(1, NodeId.Parse("A"), 1, 1);
        using var store = RocksStore.Open(node.Data, NodeId.Parse(node.Name));
        foreach (var part in Enumerable.Range(0, Keys).Chunk(PerCommit))
        {
            var batch = new StoreBatch();
            foreach (var key in part.Select(i => $"k{i}"))
            {
                var json = key == altered ? "\"wrong\"" : key[1..];
                var value = new Value(Encoding.UTF8.GetBytes(json), Value.Json);
                batch.Rows[Key.From(key)] = new(ballot, ballot, new(store.State.Epoch, 1, value, 0, 0, []));
            }
            store.Commit(batch);
        }
    }
}
