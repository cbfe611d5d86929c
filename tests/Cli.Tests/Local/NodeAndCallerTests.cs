using System.Diagnostics;
using OrleansKv.Cli.Clusters;
using OrleansKv.Cli.Tests.Support;
using OrleansKv.TestKit.Processes;

namespace OrleansKv.Cli.Tests.Local;

/// <summary>What nodes have of the process and the terminal that started them.</summary>
/// <remarks>docs/cli.md, Nodes on this machine.</remarks>
[Tier(2)]
public sealed class NodeAndCallerTests : IAsyncLifetime
{
    private readonly TempFolder _folder = new();
    private readonly string _ports = $"--ports {FreePorts.NextRange(3)}";

    private static string Environment => $"KV_NODE_DLL='{typeof(FakeNode).Assembly.Location}'";

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        await new FakeTerminal { Environment = { ["KV_HOME"] = _folder.Path } }.RunAsync("server", "kill", "all");
        _folder.Dispose();
    }

    /// <summary>flock passes its file on, and so does a test runner that waits for the end of a pipe.</summary>
    [LinuxTheory]
    [InlineData("up --detach")]
    [InlineData("server start A")]
    [InlineData("restart")]
    public async Task A_node_that_outlives_its_command_has_none_of_the_files_that_the_command_was_given(string command)
    {
        await KvAsync($"up --detach {_ports}");
        if (command != "restart") await KvAsync("down");
        // The reader of the pipe ends when every process that has its other end has closed it.
        var end = await KvAsync(command, "set -o pipefail; { flock --nonblock 7 && \"$@\" >&2; } 7>held 12>&1 | cat");
        Assert.Equal(0, end);
        Assert.Equal(0, await ShellAsync("flock --nonblock held true"));
        Assert.NotNull(new Home(_folder.Path).PidFile("A").Running());
    }

    [TmuxFact]
    public async Task Closing_the_terminal_of_up_stops_its_nodes()
    {
        using (var pane = Pane.Start(_folder.Path, $"up {_ports}", Environment))
            await pane.ShowsAsync("Ctrl-C stops all nodes.");
        await Poll.UntilAsync("all nodes have stopped", () => Running == 0);
    }

    [TmuxFact]
    public async Task Closing_the_terminal_leaves_detached_nodes_running()
    {
        using (var pane = Pane.Start(_folder.Path, $"up --detach {_ports}", Environment))
            await pane.ShowsAsync("exit 0");
        Assert.Equal(3, Running);
        Assert.Equal(0, await KvAsync("status"));
    }

    /// <summary>nohup starts a program that ignores the signal.</summary>
    [Fact]
    public async Task Up_that_was_started_with_nohup_ignores_the_signal_of_a_closed_terminal()
    {
        var start = Shell("exec nohup \"$@\"", $"up {_ports}");
        start.RedirectStandardOutput = true;
        start.RedirectStandardError = true;
        using var up = Process.Start(start)!;
        string? line;
        do line = await up.StandardOutput.ReadLineAsync().Soon();
        while (line is not (null or "Ctrl-C stops all nodes."));
        const int hangUp = 1;
        Signals.Send(up.Id, hangUp);
        Assert.Equal(0, await KvAsync("status"));
        Assert.Equal(3, Running);
        Assert.False(up.HasExited);
        Signals.Send(up.Id, Signals.Terminate);
        await up.WaitForExitAsync().Soon();
        Assert.Equal(0, Running);
    }

    private int Running =>
        new[] { "A", "B", "C" }.Count(node => new Home(_folder.Path).PidFile(node).Running() is not null);

    /// <param name="script">Runs the command that is its arguments.</param>
    private async Task<int> KvAsync(string arguments, string script = "\"$@\"") =>
        (await ProgramRun.EndAsync(Shell(script, arguments))).Code;

    private async Task<int> ShellAsync(string script) => (await ProgramRun.EndAsync(Shell(script, ""))).Code;

    private ProcessStartInfo Shell(string script, string arguments) => new(
        "bash",
        ["-c", script, "bash", "dotnet", TestKit.Processes.Repository.Command, .. arguments.Split(' ')])
    {
        WorkingDirectory = _folder.Path,
        Environment = { ["KV_HOME"] = _folder.Path, ["KV_NODE_DLL"] = typeof(FakeNode).Assembly.Location },
    };
}
