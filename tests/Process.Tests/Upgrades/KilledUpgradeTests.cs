using OrleansKv.Consensus;
using Xunit.Abstractions;
using Xunit.Sdk;

namespace OrleansKv.Processes;

/// <summary>Upgrades of a 1.0 cluster whose nodes were all killed in the middle of transactions.</summary>
/// <remarks>docs/upgrading.md; docs/internals/protocol/versions.md, R146.</remarks>
[Collection(WholeMachineCollection.Name)]
[Trait("Part", "upgrades")]
[Tier(3)]
public sealed class KilledUpgradeTests(ITestOutputHelper output) : IAsyncLifetime
{
    private readonly LocalCluster _cluster = new(membership: "quorum");
    private readonly Transfers _transfers = new();
    private ReleasedProgram _released = null!;

    public async Task InitializeAsync()
    {
        _released = await ReleasedProgram.BuildAsync(ReleasedProgram.Release10);
        foreach (var node in _cluster.Nodes) node.Program = _released.Node;
        await _cluster.StartAsync();
    }

    public async Task DisposeAsync()
    {
        await _transfers.StopAsync();
        output.WriteLine(_transfers.Summary);
        await _cluster.DisposeAsync();
    }

    [Fact]
    public async Task Every_transaction_is_whole_after_the_upgrade()
    {
        await KillUnderLoadAsync();

        Upgrade(_cluster.Nodes);
        await _cluster.JoinedAsync();

        await FinishAndVerifyAsync(_cluster.Nodes);
    }

    [Fact]
    public async Task A_disk_that_was_absent_joins_later_and_changes_no_outcome()
    {
        var (a, b, c) = (_cluster.A, _cluster.B, _cluster.C);
        await KillUnderLoadAsync();
        Upgrade(a, b);
        await Task.WhenAll(a.JoinedAsync(), b.JoinedAsync());
        await FinishAndVerifyAsync([a, b]);

        // C still has the locks and unfinished writes of 1.0. Without A, every majority includes it.
        _transfers.Start(_cluster.Nodes);
        Upgrade(c);
        await _cluster.JoinedAsync();
        await a.KillAsync();

        await FinishAndVerifyAsync([b, c]);
    }

    [Fact]
    public async Task An_upgrade_that_is_killed_at_each_of_its_stages_loses_nothing()
    {
        var (a, b) = (_cluster.A, _cluster.B);
        await KillUnderLoadAsync();

        // A has opened its folder, and may not convert it yet.
        Upgrade(a);
        await Poll.UntilAsync("A waits for a majority", () => HasLogged(a, "has the data of an older release"));
        await a.KillAsync();

        // One node has just converted its folder, and the other may not have.
        Upgrade(a, b);
        var converted = $"uses feature level {FeatureLevel.Latest}";
        await Poll.UntilAsync("a folder is converted", () => HasLogged(a, converted) || HasLogged(b, converted));
        await Task.WhenAll(a.KillAsync(), b.KillAsync());

        // The nodes have just begun to serve, and to resolve the transactions of 1.0.
        Upgrade(_cluster.Nodes);
        await _transfers.GoOnAsync(transfers: 1);
        await _cluster.KillAsync();

        Upgrade(_cluster.Nodes);
        await _cluster.JoinedAsync();
        await FinishAndVerifyAsync(_cluster.Nodes);
    }

    /// <summary>The .NET clients keep running through the upgrade, as those of a service would.</summary>
    [Fact]
    public async Task The_clients_of_the_release_work_as_they_did_before_the_upgrade()
    {
        var tour = await ReleasedProgram.BuildTourAsync(ReleasedProgram.Release10);
        var nodes = _cluster.Nodes;
        var http = string.Join(',', nodes.Select(node => node.Http));
        var gateways = string.Join(',', nodes.Select(node => node.Gateway));
        await _released.KvAsync(_cluster.Home, "history keep kept/ --count 5");
        var running = ProgramRun.EndAsync(new("dotnet", [tour, http, gateways]), within: TimeSpan.FromMinutes(3));
        await Poll.UntilAsync(
            "the first tours end",
            async () => running.IsCompleted || (await _cluster.A.Client.GetAsync("toured")).IsSuccess);
        if (running.IsCompleted) Assert.Fail($"{await running}");
        await UseKvAsync("before");
        await KillUnderLoadAsync();

        Upgrade(nodes);
        await _cluster.JoinedAsync();
        await FinishAndVerifyAsync([_cluster.A]);

        await UseKvAsync("after");
        await _released.KvAsync(_cluster.Home, "set upgraded yes");
        var run = await running;
        output.WriteLine($"{run}");
        Assert.True(run.Code == 0, $"{run}");
    }

    /// <summary>The negative control of the check that the other tests rely on.</summary>
    [Fact]
    public async Task The_check_notices_half_a_transfer_and_a_lost_one()
    {
        var node = _cluster.A;
        _transfers.Start([node]);
        await FinishAndVerifyAsync([node]);

        await ChangeAsync("""{"op": "increment", "key": "accounts/0", "by": 1}""");
        await Assert.ThrowsAsync<EqualException>(() => _transfers.VerifyAsync(node));

        await ChangeAsync("""{"op": "increment", "key": "accounts/0", "by": -1}""");
        for (var id = 1; id <= 10; id++) await ChangeAsync($$"""{"op": "delete", "key": "transfers/{{id}}"}""");
        var failure = await Assert.ThrowsAsync<TrueException>(() => _transfers.VerifyAsync(node));
        Assert.Contains("is lost", failure.Message);

        async Task ChangeAsync(string operation) =>
            (await node.Client.PostAsync("/_/txn", $$"""{"then": [{{operation}}]}""")).MustBe(200);
    }

    private static void Upgrade(params IEnumerable<Node> stopped)
    {
        foreach (var node in stopped)
        {
            node.Program = ReleasedProgram.Today.Node;
            node.Start();
        }
    }

    private static bool HasLogged(Node node, string text) => node.Process.Output.Any(line => line.Contains(text));

    /// <summary>The clients keep sending afterward.</summary>
    private async Task KillUnderLoadAsync()
    {
        _transfers.Start(_cluster.Nodes);
        await _transfers.GoOnAsync(transfers: 300);
        await _cluster.KillAsync();
    }

    private async Task FinishAndVerifyAsync(IEnumerable<Node> through)
    {
        await _transfers.GoOnAsync(transfers: 100);
        await _transfers.StopAsync();
        foreach (var node in through) await _transfers.VerifyAsync(node);
    }

    /// <summary>Runs the release's kv on the keys of a new folder.</summary>
    private async Task UseKvAsync(string folder)
    {
        Task<string> KvAsync(string words, string input = "") => _released.KvAsync(_cluster.Home, words, input);

        await KvAsync("import -", $$"""{"key":"{{folder}}/a","value":1}""");
        await KvAsync("txn", $$"""{"then": [{"op": "increment", "key": "{{folder}}/a"}]}""");
        Assert.Equal("2", await KvAsync($"get {folder}/a"));
        Assert.Equal($"{folder}/a", await KvAsync($"keys {folder}/"));
        Assert.Contains($"{folder}/a", await KvAsync($"export - --prefix {folder}/"));
        await KvAsync($"push {folder}/jobs/ job");
        Assert.EndsWith("job", await KvAsync($"take {folder}/jobs/"), StringComparison.Ordinal);
        await KvAsync($"lock {folder}/lock -- dotnet --list-runtimes");
        await KvAsync($"del --prefix {folder}/ --yes");
        await KvAsync("status --wait");
    }
}
