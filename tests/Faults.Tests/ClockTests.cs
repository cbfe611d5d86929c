using Xunit.Abstractions;

namespace OrleansKv.Faults;

/// <summary>Three real nodes; the clock of B is two hours off.</summary>
/// <remarks>docs/troubleshooting.md, Clocks.</remarks>
public sealed class ClockTests(ITestOutputHelper output) : IAsyncLifetime
{
    private const int Minutes = 1800;

    private LocalCluster? _cluster;
    private FakeClock? _clock;

    private LocalCluster Cluster => _cluster!;

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        if (_cluster is null) return;
        output.WriteLine(_cluster.Log);
        await _cluster.DisposeAsync();
    }

    [ClockFact]
    public async Task A_node_two_hours_ahead_ends_nothing_early_and_one_two_hours_behind_shortens_nothing()
    {
        _cluster = new();
        _clock = new(Cluster.B);
        await Cluster.StartAsync();
        await PutAsync("before");

        await JumpAsync(2, "the clock of B is 7,");
        await AssertExpiryWorksAsync("ahead");
        await AssertAliveAsync("before");

        await JumpAsync(-2, "the clock of B is 7,");
        await AssertExpiryWorksAsync("behind");
        await AssertAliveAsync("before");
        await AssertAliveAsync("ahead");

        await JumpAsync(0, null);
        await AssertAliveAsync("behind");
        Assert.Single(Cluster.B.Process.Output, line => line.Contains("B reports a clock problem: the clock of B"));
        Assert.DoesNotContain(Cluster.A.Process.Output, line => line.Contains("reports a clock problem"));
        await Poll.UntilAsync("B logs that its clock is right", () => Task.FromResult(
            Cluster.B.Process.Output.Any(line => line.Contains("The clock of B agrees with the other nodes again"))));
    }

    /// <summary>Keys that last half an hour, written through every node; each node owns some of them.</summary>
    private async Task PutAsync(string name)
    {
        foreach (var (i, node) in All()) (await node.Client.PutAsync($"{name}/{i}", "1", ttl: Minutes)).MustBe(201);
    }

    private IEnumerable<(int, Node)> All() => Enumerable.Range(0, 12).Select(i => (i, Cluster.Nodes[i % 3]));

    /// <summary>Moves the clock of B, and waits until every node has noticed.</summary>
    private async Task JumpAsync(int hours, string? problem)
    {
        _clock!.Jump(hours);
        foreach (var node in Cluster.Nodes)
            await Poll.UntilAsync($"{node.Name} shows {problem ?? "no problem"}", async () =>
            {
                var answer = await node.Client.GetAsync("/_/cluster");
                if (!answer.IsSuccess) return false;
                var shown = answer.Json().GetProperty("problem").GetString();
                return problem is null
                    ? shown is null
                    : shown?.StartsWith(problem, StringComparison.Ordinal) == true
                        && shown.Contains(hours > 0 ? "ahead of" : "behind", StringComparison.Ordinal);
            });
    }

    /// <summary>Each node deletes what has expired, and nothing else, whichever node wrote it.</summary>
    private async Task AssertExpiryWorksAsync(string name)
    {
        await PutAsync(name);
        foreach (var (i, node) in All()) (await node.Client.PutAsync($"brief/{i}", "1", ttl: 1)).MustBe(201);
        foreach (var (i, node) in All())
            await Poll.UntilAsync($"brief/{i} has expired", async () =>
                (await node.Client.GetAsync($"brief/{i}")).Status == 404);
        foreach (var (i, _) in All()) // deleted in the background, by whichever node comes first
            await Poll.UntilAsync($"brief/{i} is deleted", async () =>
                (await Cluster.A.Client.LocalAsync($"brief/{i}")).Status == 404);
        await AssertAliveAsync(name);
    }

    private async Task AssertAliveAsync(string name)
    {
        foreach (var (i, _) in All())
            foreach (var node in Cluster.Nodes)
            {
                var shown = (await node.Client.GetAsync($"{name}/{i}")).MustBe(200).Json();
                var rest = shown.GetProperty("expiresAt").GetDateTimeOffset() - DateTimeOffset.UtcNow;
                Assert.InRange(rest.TotalSeconds, 0, Minutes + 5);
                (await node.Client.PutIfAbsentAsync($"{name}/{i}", "2")).MustBe(412);
            }
    }
}
