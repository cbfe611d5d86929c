using System.Diagnostics;
using System.Security.Cryptography;
using System.Text.Json;
using OrleansKv.Faults.Network;

namespace OrleansKv.Faults;

/// <summary>Nodes that answer, but slowly or to no purpose. Outcomes are judged; the benchmark has the rates.</summary>
/// <remarks>docs/monitoring.md, A slow node.</remarks>
public sealed class SlowNodeTests
{
    private const int Keys = 40;

    [LongNetworkFact]
    public Task A_node_behind_a_congested_link_gives_up_its_keys() =>
        OnSlowLinksAsync(inbound: new() { BytesPerSecond = 200_000 }, outbound: default, valueBytes: 50_000);

    [LongNetworkFact]
    public Task A_node_whose_packets_are_late_or_lost_in_one_direction_gives_up_its_keys() => OnSlowLinksAsync(
        inbound: default,
        outbound: new(IsCut: false, TimeSpan.FromMilliseconds(120), TimeSpan.FromMilliseconds(60), Loss: 0.05),
        valueBytes: 100);

    [LongFact]
    public async Task A_throttled_node_gives_up_its_keys_with_silos_and_without()
    {
        foreach (var hasSilos in new[] { true, false })
        {
            await using var cluster = new LocalCluster(membership: "quorum", hasSilos: hasSilos);
            await StartAsync(cluster);
            using var end = new CancellationTokenSource();
            var throttling = ThrottleAsync(cluster.C, end.Token);
            try
            {
                await GivesUpItsKeysAsync(cluster, "it answers A, B late", () => ServeAsync(cluster, valueBytes: 100));
            }
            finally
            {
                await end.CancelAsync();
                await throttling;
            }
            await NoneIsSlowAsync(cluster);
        }
    }

    [SlowReadsFact]
    public async Task A_node_whose_disk_reads_slowly_gives_up_its_keys_and_still_answers_when_it_hangs()
    {
        const int Rounds = 60;
        const int ValueBytes = 20_000; // together three times the cache
        await using var cluster = new LocalCluster(membership: "quorum", disk: new { reserveMiB = 64, cacheMiB = 16 });
        var reads = new SlowReads(cluster.C, cluster.Home);
        await StartAsync(cluster);
        var round = 0;
        while (round < Rounds) await ServeColdKeysAsync();

        reads.Delay(100);
        await GivesUpItsKeysAsync(cluster, "its disk reads slowly", ServeColdKeysAsync);
        reads.Delay(600_000);
        for (var i = 0; i < 5; i++) Assert.Empty(await ServeColdKeysAsync());
        Assert.Empty(await ServeAsync([cluster.C], NextPrefix(), ValueBytes));

        reads.Delay(0);
        await NoneIsSlowAsync(cluster);
        await cluster.CaughtUpAsync(cluster.C);

        string NextPrefix() => $"cold{round++ % Rounds}";

        Task<string[]> ServeColdKeysAsync() => ServeAsync([cluster.A, cluster.B], NextPrefix(), ValueBytes);
    }

    [SlowReadsFact(tier: 2)]
    public Task A_node_whose_reads_hang_ends_its_watches_and_can_be_replaced() =>
        ReplaceWhileReadsHangAsync("C", hasClients: true);

    [SlowReadsFact]
    public Task The_first_node_of_an_idle_cluster_can_be_replaced_while_its_reads_hang() =>
        ReplaceWhileReadsHangAsync("A", hasClients: false);

    /// <summary>Without silos, so that no eviction takes the keys from E.</summary>
    [LongNetworkFact]
    public async Task One_of_five_nodes_that_reaches_only_one_other_gives_up_its_keys()
    {
        using var network = new TestNetwork(1, nodes: 5);
        await using var cluster = new LocalCluster(network, hasSilos: false, names: "ABCDE");
        await StartAsync(cluster);
        foreach (var other in "BCD") network.Between("E", $"{other}", Wire.Cut);
        await Poll.UntilAsync("E has no majority", async () => !await cluster.Nodes[4].Client.IsReadyAsync());

        // One good round does not show that the 1.5 s of rule R157 are over: until A has its share term, it proposes
        // the first write of every key itself.
        var (round, served) = (0, Stopwatch.StartNew());
        await Poll.UntilAsync("A serves all keys for three seconds", async () =>
        {
            if (await ServeAsync([cluster.A], $"k{round++}", 100) is not []) served.Restart();
            return served.Elapsed.TotalSeconds >= 3;
        });
        foreach (var node in cluster.Nodes.SkipLast(1))
        {
            var failures = await ServeAsync([node], $"k{round++}", 100);
            Assert.True(failures is [], $"{string.Join('\n', failures)}\n{cluster.Log}");
        }
    }

    /// <param name="name">The node whose reads hang. A is the one that usually runs the handover.</param>
    /// <param name="hasClients">Whether keys are read and written meanwhile. Otherwise only scans hang.</param>
    private static async Task ReplaceWhileReadsHangAsync(string name, bool hasClients)
    {
        const int Rounds = 40;
        const int ValueBytes = 20_000; // together twice the cache
        await using var cluster = new LocalCluster(hasSilos: false, disk: new { reserveMiB = 64, cacheMiB = 16 });
        await using var added = new Node("D", cluster.Home);
        var broken = cluster.Nodes.Single(node => node.Name == name);
        Node[] healthy = [.. cluster.AllBut(broken)];
        var reads = new SlowReads(broken, cluster.Home);
        await StartAsync(cluster);
        var round = 0;
        while (round < Rounds) await ServeAsync(healthy, $"cold{round++}", ValueBytes);

        using var http = new HttpClient();
        await using var watch = await http.GetStreamAsync(new Uri($"http://{broken.Http}/_/watch?prefix=cold"));
        var watching = watch.CopyToAsync(Stream.Null);
        reads.Delay(600_000);
        // These listings occupy all threads for scans, so the node can serve no catch-up, not even from its cache.
        await Task.WhenAll(Enumerable.Range(0, Rounds / 2)
            .Select(number => broken.Client.GetAsync($"/_/keys?prefix=cold{number}/&values=true")));
        if (hasClients)
            await Poll.UntilAsync("the watch ends", async () =>
            {
                // Large writes would soon make the commits hang too.
                var key = $"cold{round++ % Rounds}/0";
                await broken.Client.GetAsync($"/{key}");
                await cluster.B.Client.PutAsync(key, "1");
                return watching.IsCompletedSuccessfully;
            });

        cluster.WriteConfig("cluster.json", [.. cluster.Nodes, added]);
        added.Start();
        await Poll.UntilAsync(
            "the change begins",
            async () => (await cluster.B.Client.ChangeNodesAsync($"add=D&remove={name}")).IsSuccess);
        await Poll.UntilAsync("D is a voter", HasChangedAsync, state: () => $"{cluster.Log}\n{added.Log}");
        await added.ReadyAsync();
        (await added.Client.ReadAsync("cold0/0")).MustBe(200);

        async Task<bool> HasChangedAsync() => (await cluster.B.Client.GetAsync("/_/cluster")).MustBe(200).Json()
            .GetProperty("voters").EnumerateArray().Any(voter => voter.GetString() == "D");
    }

    private static async Task OnSlowLinksAsync(Wire inbound, Wire outbound, int valueBytes)
    {
        using var network = new TestNetwork(1);
        await using var cluster = new LocalCluster(network, membership: "quorum");
        await StartAsync(cluster);
        foreach (var other in cluster.AllBut(cluster.C))
        {
            network.Set(other.Name, "C", inbound);
            network.Set("C", other.Name, outbound);
        }
        await GivesUpItsKeysAsync(cluster, "it answers A, B late", () => ServeAsync(cluster, valueBytes));
        network.Heal();
        await NoneIsSlowAsync(cluster);
    }

    /// <param name="serve">One round of the load; returns its failures.</param>
    private static async Task GivesUpItsKeysAsync(LocalCluster cluster, string reason, Func<Task<string[]>> serve)
    {
        await Poll.UntilAsync(
            $"A and B say of C that {reason}",
            async () =>
            {
                await serve();
                return await SlowNodesAsync(cluster.A) == $"C: {reason}"
                    && await SlowNodesAsync(cluster.B) == $"C: {reason}";
            },
            state: () => cluster.Log);
        for (var round = 0; round < 10; round++) Assert.Empty(await serve());

        Assert.Contains("C is much slower than the other nodes", cluster.A.Log, StringComparison.Ordinal);
        await Poll.UntilAsync("the metric names the reason", async () =>
            (await cluster.A.Client.GetAsync("/_/metrics")).Body.Contains(reason, StringComparison.Ordinal));
        await cluster.C.ReadyAsync();
    }

    private static async Task StartAsync(LocalCluster cluster)
    {
        await cluster.StartAsync();
        await NoneIsSlowAsync(cluster);
    }

    private static Task<TimeSpan> NoneIsSlowAsync(LocalCluster cluster) => Poll.UntilAsync(
        "no node is slow",
        async () => (await Task.WhenAll(cluster.Nodes.Select(SlowNodesAsync))).All(slow => slow is ""),
        state: () => cluster.Log);

    /// <summary>The slow nodes in the status of a node, each with its reason.</summary>
    private static async Task<string> SlowNodesAsync(Node node)
    {
        var nodes = (await node.Client.GetAsync("/_/cluster")).MustBe(200).Json().GetProperty("nodes").EnumerateArray();
        return string.Join("; ",
            from other in nodes
            where other.GetProperty("slow").ValueKind != JsonValueKind.Null
            select $"{other.GetProperty("node")}: {other.GetProperty("slow")}");
    }

    private static Task<string[]> ServeAsync(LocalCluster cluster, int valueBytes) =>
        ServeAsync([cluster.A, cluster.B], "k", valueBytes);

    /// <summary>Puts and gets keys of all owners at the given nodes, without retries.</summary>
    /// <returns>The failures.</returns>
    private static async Task<string[]> ServeAsync(Node[] nodes, string prefix, int valueBytes)
    {
        var failures = await Task.WhenAll(Enumerable.Range(0, Keys).Select(async number =>
        {
            var key = $"{prefix}/{number}";
            var value = $"\"{RandomNumberGenerator.GetHexString(valueBytes)}\"";
            var put = await nodes[number % nodes.Length].Client.PutAsync(key, value);
            if (!put.IsSuccess) return $"put {key}: {put}";
            var got = await nodes[(number + 1) % nodes.Length].Client.GetAsync($"/{key}");
            return got.IsSuccess && got.Value() == value ? null : $"get {key}: {got.Status}";
        }));
        return [.. failures.OfType<string>()];
    }

    /// <summary>Lets the node run for one tick in thirteen, as a processor quota does.</summary>
    private static async Task ThrottleAsync(Node node, CancellationToken end)
    {
        using var ticks = new PeriodicTimer(TimeSpan.FromMilliseconds(50));
        for (var tick = 0; !end.IsCancellationRequested; tick++)
        {
            if (tick % 13 == 0) node.Resume();
            else node.Pause();
            await ticks.WaitForNextTickAsync(CancellationToken.None);
        }
        node.Resume();
    }
}
