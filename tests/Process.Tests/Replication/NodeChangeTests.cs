using System.Security.Cryptography.X509Certificates;
using OrleansKv.TestKit.Histories;
using Xunit.Abstractions;

namespace OrleansKv.Processes;

/// <summary>A cluster of 'kv up' grows, shrinks and moves while it serves.</summary>
/// <remarks>docs/operations.md, Changing the nodes.</remarks>
[Collection(WholeMachineCollection.Name)]
[Tier(2)]
public sealed class NodeChangeTests(ITestOutputHelper output) : IAsyncLifetime
{
    /// <summary>Enough for a change that a kill can interrupt.</summary>
    private const int ManyKeys = 20_000;

    private static readonly Step[] Steps =
    [
        new("add B C", "A", "ABC", Victims: "BA"),
        new("add D E", "ABC", "ABCDE", Victims: "AD"),
        new("remove D E", "ABCDE", "ABC", Victims: "EB"),
        new("add F G H --instead-of A B C", "ABC", "FGH", Victims: "CG"),
    ];

    private readonly OwnCluster _cluster = new();

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        output.WriteLine(_cluster.Log);
        await _cluster.DisposeAsync();
    }

    [Fact]
    public async Task One_node_becomes_three_and_the_first_is_removed_with_its_data_and_its_rights()
    {
        var a = _cluster['A'];
        await File.WriteAllTextAsync(_cluster.File, $$"""
            { "nodes": { "A": { "http": "{{a.Http}}", "peer": "{{a.Peer}}" } },
              "tls": { "cluster": "test" }, "disk": { "reserveMiB": 64 } }
            """);
        await _cluster.OkAsync("certs create");
        Assert.StartsWith("A is ready", await _cluster.OkAsync("up --detach"), StringComparison.Ordinal);
        using var certificate = X509Certificate2.CreateFromPemFile(
            Path.Combine(_cluster.Home, "certs", "A.crt"), Path.Combine(_cluster.Home, "certs", "A.key"));
        foreach (var node in _cluster.Nodes("AB")) node.Tls = SecuredCluster.With(certificate);
        await Poll.UntilAsync("A stores a key", async () => (await a.Client.PutAsync("kept", "1")).IsSuccess);

        Assert.EndsWith("The voters are A, B, C.", await _cluster.OkAsync("node add B C"), StringComparison.Ordinal);
        var b = _cluster['B'].Client;
        Assert.Equal("1", (await b.ReadAsync("kept")).MustBe(200).Value());

        var removal = await _cluster.RunAsync("node remove A --detach");
        Assert.True(removal.Code == 0, $"{removal}");
        Assert.Contains("warning: 2 voters tolerate no more failures than 1", removal.Error, StringComparison.Ordinal);
        await Poll.UntilAsync("A says that it was removed", async () =>
            (await a.Client.GetAsync("/_/health/ready")).Body.Contains("was removed", StringComparison.Ordinal));
        (await a.Client.LocalAsync("kept")).MustBe(503);
        await Poll.UntilAsync("B refuses the certificate of A", async () =>
            await b.GetAsync("kept") is { Status: 401 } refused
            && refused.Body.Contains("A is not a voter", StringComparison.Ordinal));

        Assert.Contains("Stopped A", await _cluster.OkAsync("node remove A"), StringComparison.Ordinal);
        Assert.Equal("1", await _cluster.OkAsync("get kept"));
        await _cluster.OkAsync("server kill all");
        var recovery = await _cluster.RunAsync($"recover {a.Data} {_cluster.Home}/old --i-accept-data-loss");
        Assert.Contains("warning: A was removed from its cluster", recovery.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Adding_a_removed_node_that_still_runs_waits_for_its_new_process()
    {
        var (a, b) = (_cluster['A'], _cluster['B']);
        await File.WriteAllTextAsync(_cluster.File, $$"""
            { "nodes": { "A": { "http": "{{a.Http}}", "peer": "{{a.Peer}}" },
                         "B": { "http": "{{b.Http}}", "peer": "{{b.Peer}}" } }, "disk": { "reserveMiB": 64 } }
            """);
        await _cluster.OkAsync("up --detach");
        await _cluster.OkAsync("node remove B --detach");
        await Poll.UntilAsync("B says that it was removed", async () =>
            (await b.Client.GetAsync("/_/health/ready")).Body.Contains("was removed", StringComparison.Ordinal));
        var said = await _cluster.OkAsync("node add B");
        Assert.Contains("Waiting until B is connected", said, StringComparison.Ordinal);
        Assert.EndsWith("The voters are A, B.", said, StringComparison.Ordinal);
    }

    /// <summary>An earlier command whose outcome is unknown leaves such a node, and may have named its disk.</summary>
    [Fact]
    public async Task A_node_that_already_waits_to_be_added_keeps_its_disk()
    {
        await ListAsync("A");
        await _cluster.OkAsync("up --detach");
        await ListAsync("AB");
        await _cluster.RunAsync("server start B");
        await Poll.UntilAsync("B waits to be added", async () =>
            (await _cluster['B'].Client.GetAsync("/_/health/ready")).Body.Contains("kv node add"));
        Assert.EndsWith("The voters are A, B.", await _cluster.OkAsync("node add B"), StringComparison.Ordinal);
        Assert.Empty(Directory.GetDirectories(_cluster.Home, "B.old*"));

        Task ListAsync(string names)
        {
            var nodes = _cluster.Nodes(names)
                .Select(node => $$""" "{{node.Name}}": { "http": "{{node.Http}}", "peer": "{{node.Peer}}" }""");
            return File.WriteAllTextAsync(
                _cluster.File, $$"""{ "nodes": { {{string.Join(',', nodes)}} }, "disk": { "reserveMiB": 64 } }""");
        }
    }

    [LongFact]
    public async Task Clients_see_no_error_while_one_node_becomes_five_then_three_and_all_are_exchanged()
    {
        await StartAsync(nodes: 1);
        // They know all addresses from the start, as clients behind a balancer would.
        using var clients = new SteadyClients(_cluster.Nodes("ABCDEFGH"));
        await clients.ContinueAsync(3000);
        output.WriteLine($"before: {clients.TakeLongest()}");
        foreach (var step in Steps)
        {
            output.WriteLine(await _cluster.OkAsync($"node {step.Words}"));
            await _cluster.OkAsync("status --wait");
            await clients.ContinueAsync(500);
            output.WriteLine($"{step.Words}: {clients.TakeLongest()}");
        }
        await clients.StopAsync();
        output.WriteLine($"{clients.Count} operations, {clients.Failures.Count} errors");
        foreach (var failure in clients.Failures) output.WriteLine(failure);
        Assert.Empty(clients.Failures);
        await AllKeysAreThereAsync();
    }

    [LongFact]
    public async Task Nothing_acknowledged_is_lost_when_nodes_are_killed_during_each_change()
    {
        await StartAsync(nodes: 1);
        var (loads, operations) = (new List<Load>(), 0);
        foreach (var (i, step) in Steps.Index())
        {
            var all = _cluster.Nodes(string.Concat(step.From.Union(step.To)));
            var (load, mixed) = (new Load(all, $"load{i}"), new MixedLoad(_cluster.Nodes(step.From), i, $"mixed{i}"));
            await load.GoOnAsync(writes: 100);
            await ChangeWithKillsAsync(step);
            await load.GoOnAsync(writes: 100);
            await Task.WhenAll(load.StopAsync(), mixed.StopAsync());
            foreach (var key in mixed.Recorder.Keys) await mixed.Recorder.GetAsync(_cluster[step.To[^1]].Client, key);
            Assert.DoesNotContain(mixed.Recorder.Keys, key => !Linearizability.Holds(mixed.Recorder.Of(key)));
            operations += mixed.Recorder.Count;
            loads.Add(load);
        }
        await _cluster.OkAsync("server kill F");
        foreach (var load in loads) await load.VerifyAsync(_cluster.Nodes("GH"));
        await AllKeysAreThereAsync();
        output.WriteLine($"{loads.Sum(load => load.Acknowledged)} acknowledged writes, {operations} in histories");
    }

    [LongFact]
    public async Task A_change_is_refused_or_canceled_with_its_reason_and_a_removed_letter_can_be_used_again()
    {
        await StartAsync(nodes: 3);
        async Task RefusedAsync(string words, string reason)
        {
            var run = await _cluster.RunAsync(words);
            Assert.True(run.Code == 1 && run.Error.Contains(reason, StringComparison.Ordinal), $"{words}: {run}");
        }
        await RefusedAsync("node add D E F G H", "at most 7");
        await RefusedAsync("node add D --instead-of D", "kv node replace D");
        await RefusedAsync("node remove A B C", "");
        await _cluster.OkAsync("server kill C");
        await RefusedAsync("node remove B", "majority");

        await _cluster.OkAsync("del many/7");
        await _cluster.OkAsync("node add D --instead-of C");
        Assert.Contains("C.old", await _cluster.OkAsync("node add C --instead-of D"), StringComparison.Ordinal);
        Assert.Equal(2, (await _cluster.RunAsync("get many/7 --server C")).Code);

        await _cluster.OkAsync("server kill C");
        var file = await File.ReadAllTextAsync(_cluster.File);
        await File.WriteAllTextAsync(_cluster.File, file.Replace("\"C\"", "\"Z\"", StringComparison.Ordinal));
        await Poll.UntilAsync("A reports the file without C", async () =>
            (await _cluster.OkAsync("status")).Contains("A ignores its cluster file", StringComparison.Ordinal));
        await File.WriteAllTextAsync(_cluster.File, file);
        await _cluster.OkAsync("server start C");
        Assert.Contains("No change is in progress", await _cluster.OkAsync("node cancel"), StringComparison.Ordinal);
        Assert.Contains("no differences", await _cluster.OkAsync("verify"), StringComparison.Ordinal);
    }

    [LongFact, Trait("Part", "upgrades")]
    public async Task A_cluster_of_0_3_changes_its_nodes_after_its_upgrade_and_not_before()
    {
        var released = await ReleasedProgram.BuildAsync(ReleasedProgram.Level2);
        await released.KvAsync(_cluster.Home, $"up --detach --ports {_cluster.BasePort}");
        CommandLine.Watch(_cluster.Home);
        await ImportAsync(released);
        var early = await _cluster.RunAsync("node add D");
        Assert.True(early.Code == 1 && early.Error.Contains("upgrade", StringComparison.Ordinal), $"{early}");

        await _cluster.OkAsync("down");
        await _cluster.OkAsync("up --detach");
        using var clients = new SteadyClients(_cluster.Nodes("ABCD"));
        await _cluster.OkAsync("node add D --instead-of A");
        await clients.ContinueAsync(500);
        await clients.StopAsync();
        Assert.Empty(clients.Failures);
        await _cluster.OkAsync("server kill B");
        await AllKeysAreThereAsync();
        Assert.Equal("7", await _cluster.OkAsync("get many/7 --server D"));
    }

    private async Task StartAsync(int nodes)
    {
        await _cluster.OkAsync($"up --detach --nodes {nodes} --ports {_cluster.BasePort}");
        await ImportAsync(ReleasedProgram.Today);
    }

    private Task<string> ImportAsync(ReleasedProgram program) => program.KvAsync(
        _cluster.Home, "import -",
        string.Join('\n', Enumerable.Range(0, ManyKeys).Select(i => $$"""{"key":"many/{{i}}","value":{{i}}}""")));

    private async Task AllKeysAreThereAsync() =>
        Assert.Equal(ManyKeys, (await _cluster.OkAsync("keys many/")).Split('\n').Length);

    /// <summary>A node that stays away for too long makes the voters cancel; the operator then begins again.</summary>
    private async Task ChangeWithKillsAsync(Step step)
    {
        await _cluster.OkAsync($"node {step.Words} --detach");
        foreach (var victim in step.Victims)
        {
            var status = (await _cluster[victim].Client.GetAsync("/_/cluster")).MustBe(200).Json();
            await _cluster.OkAsync($"server kill {victim}");
            output.WriteLine($"{step.Words}: killed {victim} at change {status.GetProperty("change")}");
            await _cluster.RunAsync($"server start {victim}"); // it is not ready if it was removed meanwhile
        }
        ProgramRun? run = null;
        await Poll.UntilAsync(
            $"kv node {step.Words} succeeds",
            async () => (run = await _cluster.RunAsync($"node {step.Words}")).Code == 0,
            TimeSpan.FromMinutes(3), () => $"{run}");
        output.WriteLine(run!.Output);
        Assert.Contains($"The voters are {string.Join(", ", step.To.ToCharArray())}.", run.Output);
    }

    /// <param name="Victims">Killed one after the other, from the start of the change on.</param>
    private sealed record Step(string Words, string From, string To, string Victims);
}
