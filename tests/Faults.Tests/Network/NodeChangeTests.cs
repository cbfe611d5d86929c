using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
using System.Text.Json;
using OrleansKv.Faults.Load;
using OrleansKv.TestKit.Histories;
using Xunit.Abstractions;

namespace OrleansKv.Faults.Network;

/// <summary>Changes of nodes on hosts of their own, with TLS, under load and partitions.</summary>
/// <remarks>docs/operations.md, Changing the nodes.</remarks>
public sealed class NodeChangeTests(ITestOutputHelper output)
{
    private static readonly Wire Cut = new() { IsCut = true };

    [LongNetworkFact]
    public async Task A_node_that_is_cut_off_is_exchanged_and_learns_it_when_it_returns()
    {
        using var network = new TestNetwork(Settings.Seed, nodes: 4);
        await using var cluster = new LocalCluster(network, membership: "quorum", tls: new { cluster = "test" });
        await using var d = new Node(TestNetwork.Spare, cluster.Home, network);
        var (a, b, c) = (cluster.A, cluster.B, cluster.C);
        Node[] all = [a, b, c, d];
        await SecureAsync(cluster, all);
        await cluster.StartAsync();
        await using var load = new FaultLoad(cluster.Nodes, Settings.Seed);
        try
        {
            await load.GoOnAsync(TimeSpan.Zero, served: 500);
            cluster.WriteConfig("cluster.json", all);
            d.Start();
            foreach (var other in "BCD") network.Between("A", $"{other}", Cut);
            await StartChangeAsync(b, "add=D&remove=A");
            // Now neither set has a majority anywhere.
            network.Between("B", "C", Cut);
            network.Between("B", "D", Cut);
            await Poll.UntilAsync("B is not ready", async () => !await b.Client.IsReadyAsync());
            network.Between("B", "C", default);
            network.Between("B", "D", default);
            await VotersAsync(c, "B,C,D");
            await load.GoOnAsync(TimeSpan.Zero, served: 500);

            cluster.WriteConfig("cluster.json", [b, c, d]);
            await Poll.UntilAsync("B no longer lists A", async () =>
                (await StatusAsync(b)).GetProperty("nodes").GetArrayLength() == 3);
            network.Heal();
            await Poll.UntilAsync(
                "A says that it was removed", async () => (await StatusAsync(a)).GetProperty("removed").GetBoolean());
            (await a.Client.LocalAsync("any")).MustBe(503);
            await LocalCluster.SeeSilosAsync(3, [b, c, d]);

            foreach (var other in "CD") network.Between("B", $"{other}", Cut);
            await load.GoOnAsync(TimeSpan.Zero, served: 500);
            await load.StopAsync();
            Assert.Empty(load.Violations);
            foreach (var key in load.Recorder.Keys)
                await Poll.UntilAsync(
                    $"D reads {key}", async () => (await load.Recorder.GetAsync(d.Client, key)).Status is 200 or 404);
            Assert.DoesNotContain(load.Recorder.Keys, key => !Linearizability.Holds(load.Recorder.Of(key)));
            output.WriteLine($"{load.Recorder.Count} operations in linearizable histories");
        }
        finally
        {
            output.WriteLine($"{cluster.Log}\n{d.Log}");
        }
    }

    /// <summary>The clients have a certificate of their own, which no change affects.</summary>
    private static async Task SecureAsync(LocalCluster cluster, Node[] nodes)
    {
        cluster.WriteConfig("cluster.json", nodes);
        foreach (var words in new[] { "certs create", "certs create --client test" })
            Assert.Equal(0, (await KvCommand.RunAsync(cluster.Home, words)).Code);
        cluster.WriteConfig("cluster.json", cluster.Nodes);
        var files = Path.Combine(cluster.Home, "certs", "client-test");
        var certificate = X509Certificate2.CreateFromPemFile($"{files}.crt", $"{files}.key");
        foreach (var node in nodes)
            node.Tls = new SslClientAuthenticationOptions
            {
                RemoteCertificateValidationCallback = (_, remote, _, _) => remote is not null,
                LocalCertificateSelectionCallback = (_, _, _, _, _) => certificate,
            };
    }

    private static Task<TimeSpan> StartChangeAsync(Node at, string query)
    {
        Answer? answer = null;
        return Poll.UntilAsync(
            $"{query} starts", async () => (answer = await at.Client.ChangeNodesAsync(query)).Status == 204,
            state: () => $"{answer}");
    }

    /// <summary>A change that the voters have canceled is started again.</summary>
    private static Task<TimeSpan> VotersAsync(Node at, string voters) => Poll.UntilAsync(
        $"the voters are {voters}",
        async () =>
        {
            var status = await StatusAsync(at);
            if (status.GetProperty("change").ValueKind != JsonValueKind.Null) return false;
            if (string.Join(',', status.GetProperty("voters").EnumerateArray()) == voters) return true;
            await at.Client.ChangeNodesAsync("add=D&remove=A");
            return false;
        });

    private static async Task<JsonElement> StatusAsync(Node node) =>
        (await node.Client.GetAsync("/_/cluster")).MustBe(200).Json();
}
