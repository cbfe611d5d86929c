using System.Diagnostics;
using OrleansKv.Consensus;
using OrleansKv.TestKit.Histories;
using Xunit.Abstractions;

namespace OrleansKv.Processes;

/// <summary>Nodes and clients of the released commits, together with those of today.</summary>
/// <remarks>docs/upgrading.md; docs/internals/protocol/versions.md, R59.</remarks>
[Collection(WholeMachineCollection.Name)]
[Trait("Part", "upgrades")]
public sealed class UpgradeTests(ITestOutputHelper output)
{
    /// <summary>Enough for a conversion that can be watched.</summary>
    private const int ManyKeys = 10_000;

    private static readonly ReleasedProgram Today = ReleasedProgram.Today;

    /// <summary>All nodes run today's version before the first one goes back, on the same data folder.</summary>
    [Theory, Tier(3)]
    [InlineData(ReleasedProgram.Level5), InlineData(ReleasedProgram.Release07)]
    [InlineData(ReleasedProgram.Release08), InlineData(ReleasedProgram.Release09)]
    public async Task A_rolling_upgrade_and_the_way_back_lose_nothing(string commit)
    {
        var released = await ReleasedProgram.BuildAsync(commit);
        await using var cluster = new LocalCluster(membership: "quorum");
        foreach (var node in cluster.Nodes) node.Program = released.Node;
        await cluster.StartAsync();
        var load = new Load(cluster.Nodes);
        var mixed = new MixedLoad(cluster.Nodes, 1, expires: false);
        var time = Stopwatch.StartNew();
        using var clients = new SteadyClients(cluster.Nodes);
        var retrying = new RetryingClients(cluster.Nodes);
        var pairs = new PairedCounters(cluster.Nodes);
        await load.GoOnAsync(writes: 200);

        foreach (var program in new[] { Today, released })
        {
            await RestartAsync(cluster, cluster.A, program, load);
            await RestartAsync(cluster, cluster.B, program, load);
            foreach (var client in new[] { released, Today }) await client.TourAsync(cluster.Nodes.Select(n => n.Http));
            await RestartAsync(cluster, cluster.C, program, load);
        }
        await load.GoOnAsync(writes: 200);
        await Task.WhenAll(load.StopAsync(), mixed.StopAsync(), clients.StopAsync());
        await Task.WhenAll(retrying.StopAndVerifyAsync(), pairs.StopAndVerifyAsync());
        await load.VerifyAsync(cluster.Nodes);
        var violations = mixed.Recorder.Keys.Where(key => !Linearizability.Holds(mixed.Recorder.Of(key))).ToArray();
        output.WriteLine(
            $"{time.Elapsed.TotalSeconds:0} s, 6 restarts: {clients.Count} operations of clients with fail-over, "
            + $"{clients.Failures.Count} errors; {load.Acknowledged} acknowledged writes; {mixed.Recorder.Count} "
            + $"operations in checked histories, {violations.Length} violations");
        foreach (var failure in clients.Failures) output.WriteLine(failure);
        Assert.Empty(violations);
        Assert.Empty(clients.Failures);
    }

    /// <summary>The empty disks of 0.6 begin at level 1, and those of later releases at level 5.</summary>
    [Theory, Tier(3)]
    [InlineData(ReleasedProgram.Level5), InlineData(ReleasedProgram.Release07)]
    [InlineData(ReleasedProgram.Release08), InlineData(ReleasedProgram.Release09)]
    public async Task A_new_cluster_forms_of_both_releases_and_the_older_one_opens_the_new_disk(string commit)
    {
        var released = await ReleasedProgram.BuildAsync(commit);
        await using var cluster = new LocalCluster(membership: "quorum");
        cluster.B.Program = cluster.C.Program = released.Node;
        await cluster.StartAsync();
        var load = new Load(cluster.Nodes);
        await load.GoOnAsync(writes: 200);
        await RestartAsync(cluster, cluster.A, released, load);
        await load.StopAsync();
        await load.VerifyAsync(cluster.Nodes);
    }

    [Theory, Tier(3)]
    [InlineData(ReleasedProgram.Level1), InlineData(ReleasedProgram.Level2), InlineData(ReleasedProgram.Level3)]
    [InlineData(ReleasedProgram.Level4), InlineData(ReleasedProgram.Level5), InlineData(ReleasedProgram.Release07)]
    [InlineData(ReleasedProgram.Release08), InlineData(ReleasedProgram.Release09)]
    public async Task Kv_upgrades_a_release_whose_clients_and_backups_keep_working(string commit)
    {
        var released = await ReleasedProgram.BuildAsync(commit);
        await using var cluster = new LocalCluster();
        var home = cluster.Home;
        try
        {
            await released.KvAsync(home, "up --detach");
            await UseAsync(Today, home, cluster.Nodes.Select(node => node.Http));
            await released.KvAsync(home, $"backup {home}/old.backup");
            var canRoll = commit is ReleasedProgram.Level5 or ReleasedProgram.Release07 or ReleasedProgram.Release08
                or ReleasedProgram.Release09;
            await (canRoll ? RollAsync(cluster) : RestartAllAsync(home));
            Assert.Equal("over-orleans", await released.KvAsync(home, "get used"));
            Assert.Contains($"feature level {FeatureLevel.Latest}", await Today.KvAsync(home, "status"));
            await UseAsync(released, home, cluster.Nodes.Select(node => node.Http));
            await Today.KvAsync(home, "clear --yes");
            await Today.KvAsync(home, $"restore {home}/old.backup");
            Assert.Equal("over-orleans", await Today.KvAsync(home, "get used"));
            await released.KvAsync(home, "clear --yes");
            await released.KvAsync(home, $"restore {home}/old.backup");
            Assert.Equal("over-orleans", await released.KvAsync(home, "get used"));
        }
        finally
        {
            await Today.TryKvAsync(home, "server kill all");
        }
    }

    [LongFact]
    public async Task The_first_release_is_converted_visibly_keeps_its_clients_and_refuses_the_new_store()
    {
        var first = await ReleasedProgram.BuildAsync(ReleasedProgram.Sqlite);
        using var folder = new TempFolder();
        var (home, port) = (folder.Path, FreePorts.NextCluster());
        var addresses = Enumerable.Range(port, 3).Select(number => $"127.0.0.1:{number}").ToArray();
        try
        {
            await first.KvAsync(home, $"up --detach --ports {port}");
            var lines = Enumerable.Range(0, ManyKeys).Select(i => $$"""{"key":"many/{{i}}","value":{{i}}}""");
            await Today.KvAsync(home, "import -", string.Join('\n', lines));
            await UseAsync(Today, home, addresses);
            await first.OverOrleansAsync(home, "set _/mine kept");
            Assert.Contains("runs the first release", (await Today.TryKvAsync(home, "restart --rolling")).Error);
            await first.KvAsync(home, "server kill A");
            Assert.Contains("stop all nodes", (await Today.TryKvAsync(home, "server start A")).Error);
            await first.KvAsync(home, "server start A");
            await first.KvAsync(home, "server kill all");

            var up = await Today.TryKvAsync(home, "up --detach");
            Assert.True(up.Code == 0, $"{up}");
            output.WriteLine(up.Error);
            Assert.Matches("is converting, [0-9]+ %", up.Error);
            Assert.Matches(
                "(?s)A converts its store.*A is converting, 40 %.*A converted its store in",
                await File.ReadAllTextAsync(folder["A.log"]));
            Assert.Equal(ManyKeys, (await Today.KvAsync(home, "keys many/")).Split('\n').Length);
            await UseAsync(first, home, addresses);
            Assert.Contains("\"mode\": \"orleans\"", await first.KvAsync(home, "status --json"));
            await UseOldKeyAsync(home);

            await Today.KvAsync(home, "down");
            var back = await first.TryKvAsync(home, "up --detach");
            Assert.Contains("A cannot start: store.db has format version 3", back.Error);
            await Today.KvAsync(home, "up --detach --standalone");
            Assert.Contains("\"mode\": \"standalone\"", await Today.KvAsync(home, "status --json"));
            Assert.Equal("7", await first.KvAsync(home, "get many/7"));
        }
        finally
        {
            await Today.TryKvAsync(home, "server kill all");
        }
    }

    private async Task RollAsync(LocalCluster cluster)
    {
        using var clients = new SteadyClients(cluster.Nodes);
        var (retrying, pairs) = (new RetryingClients(cluster.Nodes), new PairedCounters(cluster.Nodes));
        output.WriteLine(await Today.KvAsync(cluster.Home, "restart --rolling"));
        await clients.ContinueAsync(operations: 500);
        await clients.StopAsync();
        output.WriteLine(
            $"{await retrying.StopAndVerifyAsync()} retried increments, {await pairs.StopAndVerifyAsync()} "
            + $"transactions, {clients.Count} operations, {clients.Failures.Count} errors");
        Assert.Empty(clients.Failures);
    }

    private static async Task RestartAllAsync(string home)
    {
        Assert.Contains("roll through 0.6", (await Today.TryKvAsync(home, "restart --rolling")).Error);
        await Today.KvAsync(home, "restart");
    }

    /// <summary>With kv, over HTTP and over Orleans.</summary>
    private static async Task UseAsync(ReleasedProgram clients, string home, IEnumerable<string> addresses)
    {
        await clients.KvAsync(home, "set used by-kv --ttl 600");
        Assert.Matches("[1-9]", await clients.KvAsync(home, "ttl used"));
        await clients.TourAsync(addresses);
        Assert.Equal("by-kv", await clients.OverOrleansAsync(home, "get used"));
        await clients.OverOrleansAsync(home, "--by-key set used over-orleans");
        Assert.Equal("over-orleans", await clients.KvAsync(home, "get used"));
    }

    /// <summary>The first release let Orleans clients write keys that begin with "_/".</summary>
    private static async Task UseOldKeyAsync(string home)
    {
        Assert.Equal("kept", await Today.KvAsync(home, "get _/mine"));
        Assert.Equal("kept", await Today.OverOrleansAsync(home, "get _/mine"));
        Assert.Equal("kept", await Today.OverOrleansAsync(home, "--by-key get _/mine"));
        Assert.Equal("_/mine", await Today.KvAsync(home, "keys _/"));
        Assert.NotEqual(0, (await Today.TryKvAsync(home, "set _/mine other")).Code);
        await Today.KvAsync(home, $"backup {home}/backup");
        await Today.KvAsync(home, "del _/mine");
        Assert.Equal("", await Today.KvAsync(home, "keys _/"));
        await Today.KvAsync(home, "clear --yes");
        await Today.KvAsync(home, $"restore {home}/backup");
        Assert.Equal("kept", await Today.KvAsync(home, "get _/mine"));
    }

    private static async Task RestartAsync(LocalCluster cluster, Node node, ReleasedProgram program, Load load)
    {
        Assert.Equal(0, await node.TerminateAsync());
        node.Program = program.Node;
        await cluster.BringBackAsync(node);
        await cluster.CaughtUpAsync(node, underLoad: true);
        await node.JoinedAsync();
        await load.GoOnAsync(writes: 100, TimeSpan.FromSeconds(2));
    }
}
