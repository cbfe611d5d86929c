using Xunit.Abstractions;

namespace OrleansKv.Processes;

/// <summary>'kv doctor' over real nodes, one fault after another. Faults.Tests has those of disks and clocks.</summary>
/// <remarks>docs/troubleshooting.md.</remarks>
[Tier(2)]
public sealed class DoctorTests(ITestOutputHelper output) : ClusterTest(output)
{
    [Fact]
    public async Task Nodes_that_are_missing_or_hang_are_found()
    {
        var cluster = NewCluster(hasSilos: false, timing: DefaultTiming);
        var (a, b, c) = (cluster.A, cluster.B, cluster.C);
        a.Start();
        b.Start();
        var found = await cluster.DiagnoseAsync(
            "A has not met all of A,B,C yet to form the cluster.", "A new cluster is formed as soon as",
            $"C is down: nothing listens at http://{c.Http}.", "Start it on its machine", "No node serves");
        Assert.DoesNotContain("cannot reach", found, StringComparison.Ordinal);
        await c.StartAndServeAsync();
        await cluster.AssertHealthyAsync();

        c.Pause();
        await cluster.DiagnoseAsync(
            $"error: C does not answer at http://{c.Http}: ", "the node may be overloaded or suspended",
            "2 of 3 nodes serve. If one more fails, nothing can be read or written.");
        c.Resume();
        await cluster.AssertHealthyAsync();

        await b.KillAsync();
        await c.KillAsync();
        await cluster.DiagnoseAsync("error: A does not reach a majority of A,B,C.", "No node serves");
    }

    [Fact]
    public async Task Stuck_subscribers_and_dead_letters_of_all_stream_providers_are_found()
    {
        var kv = new CommandLine();
        try
        {
            await kv.InitializeAsync();
            await kv.OkAsync("set --application shop streams/audit/dead/0/1 letter");
            await kv.OkAsync(
                "set --application shop streams/events/checkpoints/0 @-",
                """{"lagging":[{"stream":"orders/7","subscriber":"cart/7","failure":{"since":1}}]}""");
            var found = (await kv.RunAsync("doctor")).Output;
            Assert.Contains("The stream provider audit of shop has 1 dead letter.", found, StringComparison.Ordinal);
            Assert.Contains("cart/7 of the stream orders/7 (provider events of shop)", found, StringComparison.Ordinal);
        }
        finally
        {
            await kv.DisposeAsync();
        }
    }

    /// <summary>Nodes that have just started still look for changes that they missed, and their silos meet.</summary>
    [Fact]
    public async Task A_cluster_that_has_just_been_started_is_healthy()
    {
        var kv = new CommandLine();
        try
        {
            await kv.InitializeAsync();
            await AssertHealthyAsync();
            await kv.OkAsync("set k v");
            await kv.OkAsync("down");
            await kv.OkAsync("up --detach");
            CommandLine.Watch(kv.Home);
            await AssertHealthyAsync();
        }
        finally
        {
            await kv.DisposeAsync();
        }

        async Task AssertHealthyAsync()
        {
            var run = await kv.RunAsync("doctor");
            // This machine may be busy with other tests, and then its disk is slow.
            Assert.True(run.Code == 0 || run.Output.Split('\n').All(IsAboutSlowDisks), $"{run}");
        }

        static bool IsAboutSlowDisks(string line) =>
            line.Contains(" is slow: ", StringComparison.Ordinal)
            || !(line.StartsWith("warning: ", StringComparison.Ordinal)
                || line.StartsWith("error: ", StringComparison.Ordinal));
    }

    [Fact]
    public async Task Cluster_files_that_are_wrong_on_one_node_are_found()
    {
        var cluster = NewCluster(hasSilos: false, timing: DefaultTiming);
        var c = cluster.C;
        await cluster.StartAsync();

        var sameByName = cluster.A.Http.Replace("127.0.0.1", "localhost", StringComparison.Ordinal);
        await RestartAsync(c, Altered(cluster, "names.json", cluster.A.Http, sameByName));
        await cluster.DiagnoseAsync(
            "warning: The cluster files differ: A has A at ", "; C has A at localhost:", "all nodes the same file");

        // As behind a firewall: nothing listens there.
        await RestartAsync(c, Altered(cluster, "peers.json", cluster.B.Peer, FreePorts.NextAddress()));
        await cluster.DiagnoseAsync(
            "error: C cannot reach B, which does answer 'kv doctor'.",
            "Check that C can connect to the peer port of B");

        var nowhere = new { invariant = "Npgsql", connectionString = $"Host=127.0.0.1;Port={FreePorts.Next()}" };
        await RestartAsync(c, cluster.WriteConfig("database.json", cluster.Nodes, nowhere));
        await cluster.DiagnoseAsync(
            "warning: C serves without grains, because its silo is ", "Orleans clients cannot use this node");

        await c.KillAsync();
        c.Data += "-new";
        // If the others greeted it before it has formed its cluster, it would end because of their cluster file.
        cluster.A.Pause();
        cluster.B.Pause();
        await RestartAsync(c, cluster.WriteConfig("alone.json", [c]));
        cluster.A.Resume();
        cluster.B.Resume();
        await cluster.DiagnoseAsync("error: The nodes belong to different clusters: A, B to ", "; C to ");
    }

    [LongFact]
    public async Task A_node_that_is_catching_up_or_whose_new_disk_is_being_filled_is_found()
    {
        var cluster = NewCluster(hasSilos: false, timing: DefaultTiming);
        var c = cluster.C;
        c.Environment["ORLEANSKV_DISK__CATCHUPRECORDSPERSECOND"] = "100";
        await cluster.StartAsync();
        await c.KillAsync();
        var lines = string.Concat(Enumerable.Range(0, 6000).Select(i => $"{{\"key\":\"k{i}\",\"value\":{i}}}\n"));
        Assert.Equal(0, (await KvCommand.RunAsync(cluster.Home, "import -", lines)).Code);

        await c.StartAndServeAsync();
        await cluster.DiagnoseAsync(
            "warning: C has not caught up with A: ",
            " changes are missing.",
            "Do not stop another node until it has caught up.");

        await c.KillAsync();
        c.Data += "-new";
        c.Start();
        await cluster.DiagnoseAsync("error: C has no vote: ", "kv node replace C");
        Assert.Equal(0, (await KvCommand.RunAsync(cluster.Home, "node replace C --detach")).Code);
        await cluster.DiagnoseAsync("The new disk of C is being filled");
    }

    [Fact]
    public async Task Nodes_that_have_used_up_their_quota_are_found()
    {
        var cluster = NewCluster(hasSilos: false);
        using var client = cluster.A.NewClient(Poll.Patience);
        cluster.C.Environment["ORLEANSKV_DISK__QUOTAMIB"] = "16";
        await cluster.StartAsync();
        var value = Noise.Json(750_000);
        for (var i = 0; i < 27; i++) (await client.PutAsync($"k{i}", value)).MustBe(201);
        await cluster.DiagnoseAsync("warning: C stores no new values: ", "disk.quotaMiB");

        cluster.B.Environment["ORLEANSKV_DISK__QUOTAMIB"] = "16";
        await RestartAsync(cluster.B, cluster.Config);
        await cluster.DiagnoseAsync("error: The disk of B, C is nearly full, or its quota is used up: delete keys");
        // The doctor needs only one node that says so, and the others learn it by their own pings.
        foreach (var node in cluster.Nodes)
            await Poll.UntilAsync($"{node.Name} knows of both full disks", async () =>
                (await node.Client.GetAsync("/_/cluster")).Body.Contains("The disk of B, C", StringComparison.Ordinal));
        (await client.PutAsync("new", "1")).MustBe(507);
    }

    [Fact]
    public async Task Certificates_that_expire_soon_are_found()
    {
        await using var cluster = new LocalCluster(hasSilos: false, tls: new { cluster = SecuredCluster.Name });
        Assert.Equal(0, (await KvCommand.RunAsync(cluster.Home, "certs create --days 20")).Code);
        foreach (var node in cluster.Nodes) node.Start();
        await cluster.DiagnoseAsync(
            "All 3 nodes serve.", "warning: The certificate of A expires on ", "The certificate of C expires on ",
            "Renew it with 'kv certs renew'");
    }

    private static async Task RestartAsync(Node node, string config)
    {
        if (node.IsRunning) await node.KillAsync();
        node.Start(config);
        await node.ReadyAsync();
    }

    /// <returns>The path of a copy of the cluster file with another address.</returns>
    private static string Altered(LocalCluster cluster, string file, string address, string other)
    {
        var path = Path.Combine(cluster.Home, file);
        File.WriteAllText(path, File.ReadAllText(cluster.Config).Replace(address, other, StringComparison.Ordinal));
        return path;
    }
}
