using System.Diagnostics;
using System.Globalization;
using System.Net;
using System.Net.Sockets;
using System.Text.Json;
using OrleansKv.Cli.Clusters;
using OrleansKv.Cli.Local;
using OrleansKv.Cli.Tests.Support;

namespace OrleansKv.Cli.Tests.Local;

/// <summary>Starts and stops real processes, with this assembly as the node program.</summary>
public sealed class LocalNodeTests : IAsyncLifetime
{
    private readonly TempFolder _folder = new();
    private readonly int _port = FreePorts.NextRange(3);

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        await Terminal(_folder.Path).RunAsync("server", "kill", "all");
        _folder.Dispose();
    }

    [Fact]
    public async Task Up_starts_all_nodes_and_down_stops_them()
    {
        var up = await RunAsync(0, "up", "--detach", "--ports", Text(_port));
        Assert.Contains($"http://127.0.0.1:{_port + 2}", up.Out.ToString(), StringComparison.Ordinal);
        Assert.Contains(
            $"Orleans gateways: 127.0.0.1:{_port + 300}, 127.0.0.1:{_port + 301}, 127.0.0.1:{_port + 302}", Lines(up));
        Assert.Contains("curl", up.Out.ToString(), StringComparison.Ordinal);
        Assert.Contains(
            "B is already running", (await RunAsync(0, "up", "--detach")).Out.ToString(), StringComparison.Ordinal);
        await RunAsync(0, "set", "k", "v", "--server", "B");

        var status = JsonElement.Parse((await RunAsync(0, "status", "--json")).Out.ToString());
        Assert.Equal(
            3, status.EnumerateArray().Count(n => n.GetProperty("status").GetProperty("ready").GetBoolean()));
        var down = await RunAsync(0, "down");
        Assert.Equal(["A stopped", "B stopped", "C stopped"], Lines(down).Order());
        await RunAsync(4, "status");
    }

    [Fact, Tier(2)]
    public async Task Standalone_nodes_stay_so_until_the_next_up_of_a_stopped_cluster()
    {
        string Membership() => File.ReadAllText(Path.Combine(_folder["B"], FakeNode.Membership));
        var up = await RunAsync(0, "up", "--detach", "--standalone", "--ports", Text(_port));
        Assert.DoesNotContain("gateways", up.Out.ToString(), StringComparison.Ordinal);
        Assert.Equal("none", Membership());
        await RunAsync(0, "server", "kill", "B");
        await RunAsync(0, "up", "--detach");
        Assert.Equal("none", Membership());
        await RunAsync(0, "down");
        await RunAsync(0, "up", "--detach");
        Assert.Equal("", Membership());
    }

    [Fact]
    public async Task One_node_is_killed_and_started_again()
    {
        await RunAsync(0, "up", "--detach", "--ports", Text(_port));
        Assert.Equal(["B killed"], Lines(await RunAsync(0, "server", "kill", "b")));
        Assert.Equal(["B was not running"], Lines(await RunAsync(0, "server", "stop", "B")));
        var start = await RunAsync(0, "server", "start", "B");
        Assert.Contains("B is ready", start.Out.ToString(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_node_that_ignores_the_request_to_stop_is_killed_and_reported()
    {
        Directory.CreateDirectory(_folder["A"]);
        File.WriteAllText(Path.Combine(_folder.Path, "A", FakeNode.Stubborn), "");
        await RunAsync(0, "up", "--detach", "--ports", Text(_port));
        var home = new Home(_folder.Path);
        using var cluster = new LocalCluster(home, home.Cluster(), TimeProvider.System)
        {
            StopTimeout = TimeSpan.FromMilliseconds(300),
        };
        Assert.Equal(Stopped.Killed, await cluster.StopAsync("A", CancellationToken.None));
        using var patient = new LocalCluster(home, home.Cluster(), TimeProvider.System) { StopTimeout = Poll.Patience };
        Assert.Equal(Stopped.Cleanly, await patient.StopAsync("B", CancellationToken.None));
        Assert.Null(cluster.Pid("A"));
    }

    [Fact]
    public async Task A_node_that_cannot_start_is_quoted()
    {
        Refuse("B", "the disk is full: make room");
        var up = await RunAsync(1, "up", "--detach", "--ports", Text(_port));
        Assert.Equal(
            "B cannot start: the disk is full: make room\nStopped the nodes that this 'up' started: A, C.\n",
            up.Error.ToString());
        Assert.All(new[] { "A", "B", "C" }, n => Assert.Null(new Home(_folder.Path).PidFile(n).Running()));
    }

    [Fact]
    public async Task A_port_in_use_is_named_before_anything_is_started()
    {
        using var taken = new TcpListener(IPAddress.Loopback, _port);
        taken.Start();
        var up = await RunAsync(1, "up", "--detach", "--ports", Text(_port));
        Assert.Contains($"127.0.0.1:{_port} is taken", up.Error.ToString(), StringComparison.Ordinal);
    }

    [Fact, Tier(2)]
    public async Task Up_that_finds_a_taken_port_stops_only_what_it_started()
    {
        await RunAsync(0, "up", "--detach", "--ports", Text(_port));
        await RunAsync(0, "server", "stop", "A");
        await RunAsync(0, "server", "stop", "C");
        using var taken = new TcpListener(IPAddress.Loopback, _port + 2);
        taken.Start();
        var up = await RunAsync(1, "up", "--detach");
        Assert.Contains(
            $"C cannot start: 127.0.0.1:{_port + 2} is taken", up.Error.ToString(), StringComparison.Ordinal);
        Assert.Null(new Home(_folder.Path).PidFile("A").Running());
        Assert.NotNull(new Home(_folder.Path).PidFile("B").Running());
    }

    [Fact]
    public async Task Without_a_terminal_a_node_must_be_named()
    {
        new Home(_folder.Path).MakeCluster(null);
        var stop = await RunAsync(1, "server", "stop");
        Assert.Contains("Name the node", stop.Error.ToString(), StringComparison.Ordinal);
        await RunAsync(1, "server", "stop", "D");
    }

    /// <summary>A typo in KV_HOME must not clear the cluster on the default ports.</summary>
    [Theory]
    [InlineData("clear", "--yes")]
    [InlineData("get", "k")]
    [InlineData("status", "--json")]
    [InlineData("get", "k", "--server", "B")]
    public async Task A_named_home_without_a_cluster_is_not_replaced_by_the_default(params string[] command)
    {
        var end = await RunAsync(1, command);
        Assert.Contains("There is no cluster in", end.Error.ToString(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_later_process_with_the_same_id_is_left_alone()
    {
        using var stranger = Process.Start("sleep", "600");
        try
        {
            new Home(_folder.Path).MakeCluster(null);
            File.WriteAllText(_folder["A.pid"], $"{stranger.Id} 1@another-boot\n");
            Assert.Equal(["A was not running"], Lines(await RunAsync(0, "server", "kill", "A")));
            Assert.False(stranger.HasExited);

            var file = new PidFile(_folder["A.pid"]);
            file.Write(stranger.Id);
            Assert.Equal(stranger.Id, file.Running());
        }
        finally
        {
            stranger.Kill();
            await stranger.WaitForExitAsync();
        }
        Assert.Null(new PidFile(_folder["A.pid"]).Running());
    }

    /// <summary>The copy has the pid files of the original; a home that was moved has its own nodes.</summary>
    [Fact]
    public async Task A_home_that_was_copied_or_moved_while_its_nodes_run_stops_only_its_own()
    {
        await RunAsync(0, "up", "--detach", "--ports", Text(_port));
        using var other = new TempFolder();
        foreach (var name in new[] { "cluster.json", "A.pid", "B.pid", "C.pid" })
            File.Copy(_folder[name], other[name]);
        Assert.Equal(
            ["A was not running", "B was not running", "C was not running"],
            Lines(await RunInAsync(other.Path, 0, "down")).Order());
        Assert.DoesNotContain(null, Pids());

        var moved = other["moved"];
        Directory.Move(_folder.Path, moved);
        Assert.Equal(["A stopped", "B stopped", "C stopped"], Lines(await RunInAsync(moved, 0, "down")).Order());
        Directory.Move(moved, _folder.Path);
    }

    [Theory]
    [InlineData("")]
    [InlineData("nonsense")]
    [InlineData("1")]
    [InlineData("99999999 1@x")]
    public void A_broken_pid_file_names_no_process(string text)
    {
        var path = _folder["A.pid"];
        File.WriteAllText(path, text);
        Assert.Null(new PidFile(path).Running());
    }

    [Fact]
    public async Task Other_ports_for_a_cluster_that_exists_are_refused()
    {
        new Home(_folder.Path).MakeCluster(_port);
        var up = await RunAsync(1, "up", "--detach", "--ports", Text(_port + 1));
        Assert.Contains("other ports", up.Error.ToString(), StringComparison.Ordinal);
    }

    [Fact, Tier(2)]
    public async Task A_rolling_restart_replaces_the_processes_one_after_another()
    {
        await RunAsync(0, "up", "--detach", "--ports", Text(_port));
        var before = Pids();
        var lines = Lines(await RunAsync(0, "restart", "--rolling"));
        Assert.Equal(
            ["A restarted and caught up", "B restarted and caught up", "C restarted and caught up"],
            lines.Select(line => line[..line.IndexOf(" in ", StringComparison.Ordinal)]));
        Assert.All(before.Zip(Pids()), pids => Assert.True(pids.Second is not null && pids.First != pids.Second));

        var json = Lines(await RunAsync(0, "restart", "--rolling", "--json"))
            .Select(line => JsonElement.Parse(line)).ToArray();
        Assert.Equal(["A", "B", "C"], json.Select(node => node.GetProperty("node").GetString()));
        Assert.All(json, node => Assert.Equal("restarted", node.GetProperty("state").GetString()));
    }

    [Fact]
    public async Task A_rolling_restart_is_refused_while_a_node_is_down()
    {
        await RunAsync(0, "up", "--detach", "--ports", Text(_port));
        await RunAsync(0, "server", "stop", "B");
        var before = Pids();
        var restart = await RunAsync(3, "restart", "--rolling");
        Assert.Contains("B is down. No node was restarted: ", restart.Error.ToString(), StringComparison.Ordinal);
        Assert.Equal(before, Pids());
    }

    [Fact, Tier(2)]
    public async Task A_rolling_restart_ends_at_a_node_that_does_not_come_back()
    {
        await RunAsync(0, "up", "--detach", "--ports", Text(_port));
        var before = Pids();
        Refuse("B", "the disk is full: make room");
        var restart = await RunAsync(3, "restart", "--rolling");
        Assert.Contains("A restarted", Assert.Single(Lines(restart)), StringComparison.Ordinal);
        Assert.Contains(
            "B cannot start: the disk is full: make room. The rolling restart ends here, because without another "
            + "node there might be no majority. C was not restarted.",
            restart.Error.ToString(), StringComparison.Ordinal);
        Assert.Equal(before[2], Pids()[2]);
    }

    [Fact, Tier(2)]
    public async Task A_rolling_restart_spares_the_last_node_if_another_ends_during_the_wait_for_ids()
    {
        await RunAsync(0, "up", "--detach", "--ports", Text(_port));
        var before = Pids();
        var time = new HeldDelay(TimeSpan.FromSeconds(7));
        var terminal = Terminal(_folder.Path);
        terminal.Time = time;
        var restarting = terminal.RunAsync("restart", "--rolling");
        await Poll.UntilAsync(
            "B has restarted", () => $"{terminal.Out}".Contains("B restarted", StringComparison.Ordinal));
        Signal.Send(Pids()[0]!.Value, Signal.Kill);
        await Poll.UntilAsync("A has ended", () => Pids()[0] is null);
        time.End();
        Assert.Equal((3, before[2]), (await restarting, Pids()[2]));
        Assert.Contains("A ended", $"{terminal.Error}", StringComparison.Ordinal);
        Assert.Contains("C was not restarted.", $"{terminal.Error}", StringComparison.Ordinal);
    }

    [Fact, Tier(2)]
    public async Task A_restart_without_rolling_stops_all_nodes_and_starts_them()
    {
        await RunAsync(0, "up", "--detach", "--ports", Text(_port));
        var before = Pids();
        var restart = (await RunAsync(0, "restart")).Out.ToString();
        Assert.Contains("B stopped", restart, StringComparison.Ordinal);
        Assert.Contains("A, B, C are ready", restart, StringComparison.Ordinal);
        Assert.All(before.Zip(Pids()), pids => Assert.True(pids.Second is not null && pids.First != pids.Second));
    }

    [Theory, Tier(2)]
    [InlineData("restart")]
    [InlineData("restart", "--json")]
    [InlineData("restart", "--rolling")]
    public async Task A_restart_whose_output_is_lost_starts_what_it_has_stopped(params string[] command)
    {
        await RunAsync(0, "up", "--detach", "--ports", Text(_port));
        var before = Pids();
        var terminal = Terminal(_folder.Path);
        terminal.IsPipeClosed = true;
        Assert.Equal((141, ""), (await terminal.RunAsync(command), $"{terminal.Error}"));
        Assert.All(before.Zip(Pids()), pids => Assert.True(pids.Second is not null && pids.First != pids.Second));
    }

    [Fact]
    public async Task The_node_program_checks_the_options()
    {
        var check = await RunAsync(78, "config", "check", "some.json", "--node", "B", "--json");
        Assert.Equal("--config some.json --node B --json\n", check.Out.ToString());
        Assert.Equal("error: wrong\n", check.Error.ToString());
        Assert.Equal("\n", (await RunAsync(78, "config", "check")).Out.ToString());
        await File.WriteAllTextAsync(_folder["cluster.json"], "{}");
        Assert.Equal($"--config {_folder["cluster.json"]}\n", (await RunAsync(78, "config", "check")).Out.ToString());
    }

    private int?[] Pids() =>
        [.. new[] { "A", "B", "C" }.Select(node => new Home(_folder.Path).PidFile(node).Running())];

    private void Refuse(string node, string reason)
    {
        Directory.CreateDirectory(_folder[node]);
        File.WriteAllText(Path.Combine(_folder.Path, node, FakeNode.Refusal), reason);
    }

    private Task<FakeTerminal> RunAsync(int code, params string[] arguments) =>
        RunInAsync(_folder.Path, code, arguments);

    private static async Task<FakeTerminal> RunInAsync(string home, int code, params string[] arguments)
    {
        var terminal = Terminal(home);
        var actual = await terminal.RunAsync(arguments);
        Assert.True(code == actual, $"exit {actual}: {terminal.Error}{terminal.Out}");
        return terminal;
    }

    private static FakeTerminal Terminal(string home) => new()
    {
        Environment = { ["KV_HOME"] = home, ["KV_NODE_DLL"] = typeof(FakeNode).Assembly.Location },
    };

    private static string[] Lines(FakeTerminal terminal) =>
        terminal.Out.ToString().Split('\n', StringSplitOptions.RemoveEmptyEntries);

    private static string Text(int number) => number.ToString(CultureInfo.InvariantCulture);

    /// <summary>The real clock, except that the delay of the given length lasts until the test ends it.</summary>
    private sealed class HeldDelay(TimeSpan length) : TimeProvider
    {
        private ITimer? _held;

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
            dueTime == length
                ? _held = base.CreateTimer(callback, state, Timeout.InfiniteTimeSpan, period)
                : base.CreateTimer(callback, state, dueTime, period);

        public void End() => _held!.Change(TimeSpan.Zero, Timeout.InfiniteTimeSpan);
    }
}
