using System.Diagnostics;
using Xunit.Abstractions;

namespace OrleansKv.Faults;

/// <summary>Three real nodes whose clocks are all set together, or one of which boots in the wrong year.</summary>
/// <remarks>docs/troubleshooting.md, Clocks.</remarks>
public sealed class ClockStepTests(ITestOutputHelper output) : IAsyncLifetime
{
    private static readonly TimeSpan Year = TimeSpan.FromDays(365);

    private LocalCluster? _cluster;
    private FakeClock[] _clocks = [];

    private LocalCluster Cluster => _cluster!;

    private FakeClock ClockOfC => _clocks[2];

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        if (_cluster is null) return;
        output.WriteLine(_cluster.Log);
        await _cluster.DisposeAsync();
    }

    [ClockFact]
    public async Task Steps_of_all_clocks_repeat_no_retry_and_hide_no_failure()
    {
        await Use(new(membership: "quorum")).StartAsync();
        await AssertAppliedOnceAsync(Cluster.A.Client, () => StepAsync(TimeSpan.FromMinutes(1), "forward"));
        await Cluster.DiagnoseAsync("The time of the store stepped", "s forward");

        await StepAsync(TimeSpan.FromHours(-1), "back");
        string[] leases = [.. Enumerable.Range(0, 120).Select(i => $"lease/{i}")];
        foreach (var lease in leases) (await Cluster.A.Client.PutAsync(lease, "1", ttl: 3)).MustSucceed();
        Cluster.C.Pause();
        output.WriteLine($"evicted after {await LocalCluster.SeeSilosAsync(2, Cluster.AllBut(Cluster.C))}");
        foreach (var lease in leases)
            await Poll.UntilAsync(
                $"{lease} ends", async () => (await Cluster.A.Client.LocalAsync(lease)).Status == 404);
        Cluster.C.Resume();
        await LocalCluster.SeeSilosAsync(3, Cluster.Nodes);
    }

    [LongClockFact]
    public async Task A_step_while_all_nodes_are_down_repeats_no_retry()
    {
        await Use(new(hasSilos: false)).StartAsync();
        await Poll.UntilAsync("A has saved the time", () => File.Exists(Path.Combine(Cluster.A.Data, "last-time")));
        await AssertAppliedOnceAsync(Cluster.A.Client, async () =>
        {
            await Cluster.KillAsync();
            foreach (var clock in _clocks) clock.Jump(hours: 1);
            await Cluster.StartAsync();
        });
    }

    [ClockFact]
    public async Task A_node_with_TLS_that_boots_in_the_wrong_year_waits_for_its_clock()
    {
        using var certificates = new TempFolder();
        TestCertificates.Create(certificates.Path, "test", "C");
        var node = Use(new(hasSilos: false, tls: new { cluster = "test", folder = certificates.Path })).C;
        ClockOfC.JumpToYear(2085);
        node.Start();
        await LogsAsync(node, "waits for the clock of this machine: it shows 2085");
        Assert.Equal(0, await node.TerminateAsync());

        ClockOfC.JumpToYear(1970);
        node.Start();
        await LogsAsync(node, "waits for the clock of this machine: it shows 1970");
        ClockOfC.Jump(0);
        await LogsAsync(node, $"peer {node.Peer}");
    }

    [LongClockFact]
    public async Task A_silo_joins_in_any_year_and_again_on_the_right_clock()
    {
        await Use(new(membership: "quorum")).StartAsync();
        foreach (var year in new[] { 1970, 2099, 2085 })
        {
            await RestartAsync(Cluster.C, () => ClockOfC.JumpToYear(year));
            await RestartAsync(Cluster.C, () => ClockOfC.Jump(0));
        }
        await LocalCluster.SeeSilosAsync(3, Cluster.Nodes);
    }

    [LongClockFact]
    public async Task A_clock_that_is_two_minutes_off_evicts_no_silo_that_joins()
    {
        await Use(new(membership: "quorum")).StartAsync();
        foreach (var minutes in new[] { 2, -2 })
            foreach (var node in new[] { Cluster.C, Cluster.A, Cluster.B })
            {
                await RestartAsync(node, () => ClockOfC.Jump(TimeSpan.FromMinutes(minutes)));
                await LocalCluster.SeeSilosAsync(3, Cluster.Nodes);
                // The only line about its silo is that it is up.
                await LogsAsync(node, $"The silo of {node.Name}");
                Assert.Single(node.Process.Output, line => line.Contains($"The silo of {node.Name}"));
            }
    }

    [LongClockFact]
    public async Task A_node_that_starts_a_year_ahead_lengthens_no_time_to_live()
    {
        await Use(new(hasSilos: false)).StartAsync();
        for (var start = 0; start < 3; start++)
        {
            await Cluster.C.KillAsync();
            ClockOfC.Jump(Year);
            Cluster.C.Start();
            await Task.WhenAll(Enumerable.Range(0, 12).Select(i => PutFirstAsync($"{start}/{i}")));
        }

        async Task PutFirstAsync(string key)
        {
            await Poll.UntilAsync(
                "C serves", async () => (await Cluster.C.Client.PutAsync(key, "1", ttl: 90)).IsSuccess);
            var expiry = (await Cluster.A.Client.ReadAsync(key)).Json().GetProperty("expiresAt").GetDateTimeOffset();
            Assert.True(expiry < DateTimeOffset.UtcNow.AddHours(1), $"{key} expires at {expiry}");
        }
    }

    /// <summary>Takes the five minutes of the shortest healing wait.</summary>
    [LongClockFact]
    public async Task Times_of_next_year_mislead_no_revert_and_heal()
    {
        await Use(new(timing: new { grace = 60_000 }, hasSilos: false)).StartAsync();
        Assert.Equal(0, (await KvAsync("history keep config/ --count 5")).Code);
        await Cluster.KillAsync();
        ClockOfC.Jump(Year);
        await Task.WhenAll(Cluster.A.StartAndServeAsync(), Cluster.C.StartAndServeAsync());
        var client = Cluster.C.Client;
        await Poll.UntilAsync("C serves", async () => (await client.PutAsync("first", "1")).IsSuccess);
        for (var i = 0; i < 20; i++) (await client.PutAsync($"config/{i % 10}", $"{i}")).MustSucceed();
        for (var i = 0; i < 21; i++) (await client.IncrementAsync("count", Guid.NewGuid())).MustSucceed();
        await Cluster.KillAsync();
        ClockOfC.Jump(0);
        await Cluster.StartAsync();

        var before = DateTime.UtcNow;
        (await client.PutAsync("config/mistake", "1")).MustSucceed();
        var revert = await KvAsync($"revert --prefix config/ --before {before:O}");
        Assert.NotEqual(0, revert.Code);
        Assert.Contains("config/7: Revision", revert.Output);
        (await client.GetAsync("config/mistake")).MustBe(404);
        for (var i = 0; i < 10; i++) (await client.GetAsync($"config/{i}")).MustBe(200);
        await Cluster.DiagnoseAsync("have times in the future", "'config/7'");
        Assert.Equal(0, (await KvAsync("history purge --prefix config/ --yes")).Code);
        await Cluster.AssertHealthyAsync();

        Assert.Contains("outcome-forgotten", (await RetryAsync()).Body);
        using var limit = new CancellationTokenSource(TimeSpan.FromMinutes(10));
        using var pace = new PeriodicTimer(TimeSpan.FromSeconds(10));
        while (!(await RetryAsync()).IsSuccess) await pace.WaitForNextTickAsync(limit.Token);
        await Poll.UntilAsync("a new revision has the right time", async () =>
        {
            (await client.PutAsync("config/7", "1")).MustSucceed();
            var newest = (await client.GetAsync("/_/history?name=config/7")).Json().GetProperty("revisions")[0];
            return newest.GetProperty("time").GetDateTimeOffset() < DateTimeOffset.UtcNow.AddHours(1);
        });

        Task<Answer> RetryAsync() => client.IncrementAsync("count", Guid.NewGuid(), age: 1);
    }

    /// <summary>Retries an increment after the step, when its key has dropped its id.</summary>
    internal static async Task AssertAppliedOnceAsync(NodeClient client, Func<Task> step)
    {
        var id = Guid.NewGuid();
        var age = Stopwatch.StartNew();
        (await client.IncrementAsync("count", id)).MustSucceed();
        await step();
        for (var i = 0; i < 20; i++)
            await Poll.UntilAsync(
                "an increment is served", async () => (await client.IncrementAsync("count", Guid.NewGuid())).IsSuccess);
        var count = (await client.ReadAsync("count")).Value();
        var retry = await client.IncrementAsync("count", id, age.Elapsed.TotalSeconds);
        Assert.True(retry.IsSuccess || retry.Body.Contains("outcome-forgotten"), $"{retry}");
        Assert.Equal(count, (await client.ReadAsync("count")).Value());
    }

    private static Task<TimeSpan> LogsAsync(Node node, string text) => Poll.UntilAsync(
        $"{node.Name} logs '{text}'", () => node.Process.Output.Any(line => line.Contains(text)),
        state: () => node.Log);

    private LocalCluster Use(LocalCluster cluster)
    {
        _clocks = [.. cluster.Nodes.Select(node => new FakeClock(node))];
        return _cluster = cluster;
    }

    private Task<ProgramRun> KvAsync(string words) => KvCommand.RunAsync(Cluster.Home, words);

    private async Task StepAsync(TimeSpan error, string direction)
    {
        foreach (var clock in _clocks) clock.Jump(error);
        foreach (var node in Cluster.Nodes) await LogsAsync(node, $"s {direction}: keys expire by the new time");
        foreach (var node in Cluster.Nodes)
            await Poll.UntilAsync($"{node.Name} has measured all clocks again", async () =>
                (await node.Client.GetAsync("/_/cluster")).Json().GetProperty("nodes").EnumerateArray()
                .All(peer => peer.GetProperty("clockOffsetSeconds").GetRawText().TrimStart('-').StartsWith('0')));
    }

    private async Task RestartAsync(Node node, Action meanwhile)
    {
        Assert.Equal(0, await node.TerminateAsync());
        meanwhile();
        node.Start();
        output.WriteLine($"{node.Name} joined after {await node.JoinedAsync()}");
    }
}
