using System.Diagnostics;
using OrleansKv.Client;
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

    [LongFact]
    public async Task An_upgrade_loses_nothing_and_can_be_taken_back_until_all_nodes_have_it()
    {
        var released = await ReleasedProgram.BuildAsync(ReleasedProgram.Level1);
        await using var cluster = new LocalCluster(membership: "quorum");
        foreach (var node in cluster.Nodes) node.Program = released.Node;
        await cluster.StartAsync();
        var (load, mixed, time) = (new Load(cluster.Nodes), new MixedLoad(cluster.Nodes, 1), Stopwatch.StartNew());
        using var clients = new SteadyClients(cluster.Nodes);
        await load.GoOnAsync(writes: 200);

        await RestartAsync(cluster, cluster.A, Today, load);
        await RestartAsync(cluster, cluster.B, Today, load);
        foreach (var client in new[] { released, Today }) await client.TourAsync(cluster.Nodes.Select(n => n.Http));
        // A process of that release reports unknown outcomes for busy keys that it takes over a second time.
        await RestartAsync(cluster, cluster.C, released, load);
        await RestartAsync(cluster, cluster.A, released, load);
        await RestartAsync(cluster, cluster.C, Today, load);
        Assert.Equal(1, await LevelAsync(cluster.B));
        await RestartAsync(cluster, cluster.A, Today, load);
        await RaisedAsync(cluster);
        await load.GoOnAsync(writes: 200);
        await Task.WhenAll(load.StopAsync(), mixed.StopAsync(), clients.StopAsync());
        await load.VerifyAsync(cluster.Nodes);
        var violations = mixed.Recorder.Keys.Where(key => !Linearizability.Holds(mixed.Recorder.Of(key))).ToArray();
        output.WriteLine(
            $"{time.Elapsed.TotalSeconds:0} s, 6 restarts: {clients.Count} operations of clients with fail-over, "
            + $"{clients.Failures.Count} errors; {load.Acknowledged} acknowledged writes; {mixed.Recorder.Count} "
            + $"operations in checked histories, {violations.Length} violations");
        foreach (var failure in clients.Failures) output.WriteLine(failure);
        Assert.Empty(violations);
        Assert.Empty(clients.Failures);

        await cluster.A.TerminateAsync();
        cluster.A.Program = released.Node;
        Assert.NotEqual(0, await cluster.A.Start().ExitAsync(Poll.Patience));
        Assert.Contains("start the program version that wrote it", Assert.Single(cluster.A.Process.Errors));
        cluster.A.Program = Today.Node;
        await cluster.A.StartAndServeAsync();
        await load.VerifyAsync(cluster.Nodes);
    }

    [LongFact]
    public Task A_rolling_restart_upgrades_from_0_2_without_an_error_and_old_clients_keep_working() =>
        RollAsync(ReleasedProgram.Level1);

    [LongFact]
    public Task A_rolling_restart_upgrades_from_0_3_without_an_error_and_old_clients_keep_working() =>
        RollAsync(ReleasedProgram.Level2);

    [LongFact]
    public Task A_rolling_restart_upgrades_from_0_4_without_an_error_and_old_clients_keep_working() =>
        RollAsync(ReleasedProgram.Level3);

    [LongFact]
    public Task A_rolling_restart_upgrades_from_0_5_without_an_error_and_old_clients_keep_working() =>
        RollAsync(ReleasedProgram.Level4);

    [LongFact]
    public Task A_rolling_restart_upgrades_from_0_6_without_an_error_and_old_clients_keep_working() =>
        RollAsync(ReleasedProgram.Level5);

    private async Task RollAsync(string commit)
    {
        var released = await ReleasedProgram.BuildAsync(commit);
        await using var cluster = new LocalCluster();
        var home = cluster.Home;
        try
        {
            await released.KvAsync(home, "up --detach");
            await UseAsync(Today, home, cluster.Nodes.Select(node => node.Http));
            await released.KvAsync(home, $"backup {home}/old.backup");
            using var clients = new SteadyClients(cluster.Nodes);
            // Releases before 0.5 may have forgotten the outcome of a retry on a busy key.
            var retrying = commit is ReleasedProgram.Level4 or ReleasedProgram.Level5
                ? new RetryingClients(cluster.Nodes)
                : null;
            var rolling = Today.KvAsync(home, "restart --rolling");
            await TransactThroughAsync(
                cluster, rolling, areNew: commit is ReleasedProgram.Level1 or ReleasedProgram.Level2);
            output.WriteLine(await rolling);
            await RaisedAsync(cluster);
            await clients.ContinueAsync(operations: 500);
            await clients.StopAsync();
            if (retrying is not null) output.WriteLine($"{await retrying.StopAndVerifyAsync()} retried increments");
            output.WriteLine($"{clients.Count} operations, {clients.Failures.Count} errors");
            Assert.Empty(clients.Failures);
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

    /// <summary>Transactions are refused, with a reason, until all nodes know them; none is applied in part.</summary>
    private async Task TransactThroughAsync(LocalCluster cluster, Task upgrade, bool areNew)
    {
        var options = new OrleansKvHttpOptions { Retry = { Deadline = TimeSpan.FromSeconds(3) } };
        foreach (var node in cluster.Nodes) options.Nodes.Add(node.Http);
        using var store = new HttpKeyValueClient(options);
        string[] keys = ["pair/1", "pair/2"];
        var both = new Transaction().Then(keys.Select(key => new BatchOperation.Increment(key)));
        var (committed, unknown, refusals) = (0, 0, new HashSet<string>());
        await Poll.UntilAsync("transactions commit after the upgrade", async () =>
        {
            try
            {
                await store.TransactAsync(both);
                committed++;
            }
            catch (OutcomeUnknownException)
            {
                unknown++;
            }
            catch (Exception e) when (e is KeyValueException or NotSupportedException)
            {
                refusals.Add(e.Message);
            }
            return upgrade.IsFaulted || (upgrade.IsCompleted && committed > 0);
        }, 4 * Poll.Patience);
        await upgrade;
        output.WriteLine($"{committed} committed, {unknown} unknown; refused with:\n{string.Join('\n', refusals)}");
        if (areNew) Assert.NotEmpty(refusals);
        var counts = (await store.GetManyAsync<int>(keys)).Select(entry => entry?.Value ?? 0).Distinct();
        Assert.InRange(Assert.Single(counts), committed, committed + unknown);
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

    private static async Task RaisedAsync(LocalCluster cluster)
    {
        foreach (var node in cluster.Nodes)
            await Poll.UntilAsync(
                $"{node.Name} has raised its level", async () => await LevelAsync(node) == FeatureLevel.Latest);
    }

    private static async Task<int> LevelAsync(Node node) =>
        (await node.Client.GetAsync("/_/cluster")).MustBe(200).Json().GetProperty("featureLevel").GetInt32();
}
