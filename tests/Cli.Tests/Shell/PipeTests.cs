using System.Diagnostics;
using OrleansKv.Cli.Tests.Support;

namespace OrleansKv.Cli.Tests.Shell;

/// <summary>The command as a process in a pipe.</summary>
[Tier(2)]
public class PipeTests
{
    [Fact]
    public async Task A_watch_whose_reader_has_left_ends_with_the_next_change()
    {
        await using var cluster = await ApiCluster.StartAsync();
        using var kv = Start(cluster, "exec \"$0\" \"$1\" watch");
        Assert.Equal("(watching; Ctrl-C ends it)", await kv.StandardError.ReadLineAsync());
        kv.StandardOutput.Close();
        cluster.Put("k", "1"u8.ToArray(), "text/plain");
        await kv.WaitForExitAsync().WaitAsync(TimeSpan.FromSeconds(60));
        Assert.Equal((141, ""), (kv.ExitCode, await kv.StandardError.ReadToEndAsync()));
    }

    [Fact]
    public async Task Two_commands_write_into_one_file_one_after_the_other()
    {
        await using var cluster = await ApiCluster.StartAsync();
        cluster.Put("a", "1"u8.ToArray(), "text/plain");
        cluster.Put("b", "2"u8.ToArray(), "text/plain");
        using var kv = Start(
            cluster, "(\"$0\" \"$1\" get a; \"$0\" \"$1\" get b --raw; \"$0\" \"$1\" get a) > out; cat out");
        Assert.Equal("121", await kv.StandardOutput.ReadToEndAsync());
    }

    [LinuxTheory]
    [InlineData("watch --snapshot")]
    [InlineData("get a")]
    [InlineData("get a --raw")]
    public async Task An_output_that_cannot_be_written_is_an_error_and_not_a_lost_server(string command)
    {
        await using var cluster = await ApiCluster.StartAsync();
        cluster.Put("a", "1"u8.ToArray(), "text/plain");
        using var kv = Start(cluster, $"exec \"$0\" \"$1\" {command} > /dev/full");
        await kv.WaitForExitAsync().WaitAsync(TimeSpan.FromSeconds(60));
        Assert.Equal(6, kv.ExitCode);
        Assert.Contains("No space left", await kv.StandardError.ReadToEndAsync(), StringComparison.Ordinal);
    }

    /// <summary>A file or a connection of the command then has the number of the output.</summary>
    [UnixTheory]
    [InlineData("set k 1 >&-", 0, 1)]
    [InlineData("set k 1 >&- 2>&-", 0, 1)]
    [InlineData("import in 2>&-", 0, 1)]
    [InlineData("import in 2< in", 0, 1)]
    [InlineData("export - >&-", 1, 0)]
    [InlineData("backup - >&-", 1, 0)]
    public async Task A_closed_output_fails_only_where_a_copy_was_asked_for(string command, int code, int stored)
    {
        await using var cluster = await ApiCluster.StartAsync();
        await File.WriteAllTextAsync(cluster.PathOf("in"), "{\"key\":\"k\",\"value\":1}\n");
        using var kv = Start(cluster, $"\"$0\" \"$1\" {command}");
        var errors = await kv.StandardError.ReadToEndAsync();
        await kv.WaitForExitAsync();
        Assert.Equal((code, stored), (kv.ExitCode, cluster.Entries.Count));
        Assert.Equal(code == 0 ? "" : "Standard output is closed.\n", errors);
    }

    internal static Process Start(ApiCluster cluster, string script) => Start(cluster.Folder, script);

    /// <param name="home">The folder of the cluster file, where the script runs.</param>
    internal static Process Start(string home, string script)
    {
        var self = Environment.ProcessPath!;
        var host = Path.GetFileName(self) == "dotnet" ? self : "dotnet";
        var program = TestKit.Processes.Repository.Command;
        return Process.Start(new ProcessStartInfo("sh", ["-c", script, host, program])
        {
            WorkingDirectory = home,
            Environment = { ["KV_HOME"] = home },
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        })!;
    }
}
