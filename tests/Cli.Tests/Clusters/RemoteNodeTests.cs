using System.Text.Json;
using Microsoft.Extensions.Time.Testing;
using OrleansKv.Cli.Local;
using OrleansKv.Cli.Tests.Support;

namespace OrleansKv.Cli.Tests.Clusters;

/// <summary>Commands for a cluster whose nodes are on other machines, given its cluster file.</summary>
public sealed class RemoteNodeTests : IDisposable
{
    /// <summary>Reserved for documentation: no machine has it.</summary>
    private const string Elsewhere = "192.0.2.1";

    private readonly TempFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    /// <summary>Starting one would run a second node A here, and 'down' would say that no node runs.</summary>
    [Theory]
    [InlineData("up", "--detach")]
    [InlineData("down")]
    [InlineData("restart")]
    [InlineData("restart", "--rolling")]
    [InlineData("server", "start", "A")]
    [InlineData("server", "kill", "A")]
    public async Task Nodes_of_other_machines_are_neither_started_nor_stopped(params string[] command)
    {
        Write($"{{\"http\":\"{Elsewhere}:3000\"}}");
        var terminal = Terminal();
        Assert.Equal(1, await terminal.RunAsync(command));
        Assert.StartsWith(
            $"A belongs to another machine, {Elsewhere}: start and stop it there", $"{terminal.Error}",
            StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_node_behind_an_address_translation_can_be_on_this_machine()
    {
        Write($"{{\"http\":\"{Elsewhere}:3000\",\"listen\":{{\"http\":\"127.0.0.1:3000\"}}}}");
        var terminal = Terminal();
        Assert.Equal(0, await terminal.RunAsync("down"));
        Assert.Equal("A was not running\n", $"{terminal.Out}");
    }

    [Fact]
    public async Task Status_waits_until_a_node_is_ready_and_knows_the_changes_of_all_others()
    {
        var answers = new Queue<ClusterStatus?>([null, Status(isReady: false, true), Status(true, hasCaughtUp: false)]);
        var waiting = new CatchingUp(TimeProvider.System, (_, _) => Task.FromResult(
            answers.TryDequeue(out var next) ? next : Status(true, true)));
        Assert.Null(await waiting.WaitAsync("A", CancellationToken.None));
        Assert.Empty(answers);
    }

    [Fact]
    public async Task Status_does_not_wait_for_a_node_that_makes_no_progress()
    {
        var time = new FakeTimeProvider();
        var waiting = new CatchingUp(time, (_, _) =>
        {
            time.Advance(TimeSpan.FromSeconds(61));
            return Task.FromResult<ClusterStatus?>(Status(true, hasCaughtUp: false));
        });
        Assert.Equal(
            "A has not caught up with B (up) within 60 s", await waiting.WaitAsync("A", CancellationToken.None));
    }

    [Fact]
    public async Task Status_shows_the_nodes_when_it_has_waited()
    {
        await using var cluster = await ApiCluster.StartAsync(2);
        var shown = (await cluster.RunAsync("status", "--wait", "--json")).Out.ToString();
        Assert.Equal(2, JsonElement.Parse(shown).GetArrayLength());
    }

    private static ClusterStatus Status(bool isReady, bool hasCaughtUp) => new(
        "A", "up", isReady, isReady ? null : "A reaches no majority", "id", 1, 0,
        [
            new("A", "self", true, null, null, true, 1, 4096, 0),
            new("B", "up", true, null, Lag: null, hasCaughtUp, 1, 4096, 0),
        ]);

    private void Write(string node) =>
        File.WriteAllText(_folder["cluster.json"], $"{{\"nodes\":{{\"A\":{node}}}}}");

    private FakeTerminal Terminal() => new()
    {
        Environment = { ["KV_HOME"] = _folder.Path, ["KV_NODE_DLL"] = typeof(FakeNode).Assembly.Location },
    };
}
