using System.Diagnostics;
using System.IO.Compression;
using OrleansKv.Cli.Tests.Shell;
using OrleansKv.Cli.Tests.Support;

namespace OrleansKv.Cli.Tests.Backups;

/// <summary>docs/backup.md: where a copy can be written to, and read from, besides an ordinary file.</summary>
public class CopyTargetTests
{
    [Fact]
    public async Task A_dash_is_standard_output_and_input_and_the_messages_go_to_standard_error()
    {
        await using var cluster = await ApiCluster.StartAsync();
        await cluster.SetAsync("k", new("1"u8.ToArray(), Value.Json));
        var backup = await cluster.RunAsync("backup", "-");
        Assert.Equal("", $"{backup.Out}");
        Assert.StartsWith("Backed up 1 key (", $"{backup.Error}", StringComparison.Ordinal);
        Assert.False(File.Exists("-"));
        var json = await cluster.RunAsync("backup", "-", "--json");
        Assert.Equal("", $"{json.Out}");
        Assert.Contains("\"keys\":1", $"{json.Error}", StringComparison.Ordinal);

        await using var to = await ApiCluster.StartAsync();
        var restore = to.Terminal();
        restore.RawInput = backup.Bytes;
        Assert.Equal(0, await restore.RunAsync("restore", "-"));
        Assert.Equal("k", Assert.Single(await to.ListAsync()).Key.Text);
    }

    /// <summary>Server A refuses, so there is a message before the data as well as one after it.</summary>
    [UnixTheory, Tier(2)]
    [InlineData("backup - > f 2>&1")]
    [InlineData("backup /dev/stderr --json 2> f")]
    [InlineData("backup /dev/fd/3 --json 3>&1 2>&1 | cat > f")]
    [InlineData("export /dev/./stdout --json >> f 2>> f")]
    [InlineData("export pipe > pipe 2>&1 & cat pipe > f")]
    [InlineData("get k --raw > f 2>&1")]
    public async Task No_message_enters_the_data(string command)
    {
        await using var cluster = await ApiCluster.StartAsync(2);
        await cluster.SetAsync("k", new("1"u8.ToArray(), Value.Json));
        var requests = 0;
        cluster.Fault = async context =>
        {
            if (Interlocked.Increment(ref requests) > 1) return false;
            await Replies.ProblemAsync(context, 503, "no majority");
            return true;
        };
        var file = cluster.PathOf("f");
        using var kv = PipeTests.Start(Path.GetDirectoryName(file)!, $"mkfifo pipe; \"$0\" \"$1\" {command}; wait");
        await kv.WaitForExitAsync().Soon();
        if (command.StartsWith("backup", StringComparison.Ordinal))
            Assert.Equal("", $"{(await cluster.RunAsync("restore", file, "--dry-run")).Error}");
        else Assert.Equal(command[0] == 'g' ? "1" : "{\"key\":\"k\",\"value\":1}\n", await File.ReadAllTextAsync(file));
    }

    [UnixFact]
    public async Task A_value_that_a_script_saves_to_standard_output_is_not_followed_by_its_size()
    {
        await using var cluster = await ApiCluster.StartAsync();
        cluster.Put("k", "1"u8.ToArray(), "text/plain");
        using var kv = PipeTests.Start(cluster, "echo 'GET k > /dev/stdout' | \"$0\" \"$1\" --server A > f; cat f");
        Assert.Equal("1", await kv.StandardOutput.ReadToEndAsync());
        Assert.Contains("written to /dev/stdout", await kv.StandardError.ReadToEndAsync());
    }

    [Fact]
    public async Task An_export_that_shares_its_file_with_errors_writes_nothing_but_the_error_if_it_fails()
    {
        await using var cluster = await ApiCluster.StartAsync();
        for (var i = 0; i <= Limits.PageKeys; i++) await cluster.SetAsync($"k{i}", new("1"u8.ToArray(), Value.Json));
        var pages = 0;
        cluster.Fault = async context =>
        {
            if (++pages > 1) await Replies.ProblemAsync(context, 403, "The token was revoked.");
            return pages > 1;
        };
        var terminal = cluster.Terminal();
        var shared = terminal.Terminal with { IsSameFile = (_, _) => true };
        Assert.Equal(1, await App.RunAsync(["export", "--prefix", "k"], shared));
        Assert.Empty(terminal.Bytes);
        Assert.Contains("revoked", $"{terminal.Error}");
    }

    [Fact]
    public async Task A_backup_to_standard_output_that_fails_writes_nothing_there()
    {
        await using var cluster = await ApiCluster.StartAsync();
        await cluster.SetAsync("k", new("1"u8.ToArray(), Value.Json));
        cluster.Fault = async context =>
        {
            if (context.Request.Path != "/_/backup") return false;
            await Replies.ProblemAsync(context, 503, "no majority");
            return true;
        };
        var terminal = cluster.Terminal();
        Assert.Equal(4, await terminal.RetryAsync("backup", "-", "--timeout", "0.2"));
        Assert.Empty(terminal.Bytes);
    }

    [Fact]
    public async Task What_is_not_text_is_not_written_to_a_terminal_and_not_read_from_one()
    {
        await using var cluster = await ApiCluster.StartAsync();
        var terminal = cluster.Terminal();
        terminal.IsTerminal = true;
        Assert.Equal(1, await terminal.RunAsync("backup", "-"));
        Assert.Equal(1, await terminal.RunAsync("restore", "-"));
        Assert.Empty(terminal.Bytes);
        Assert.Contains("redirect standard output", $"{terminal.Error}", StringComparison.Ordinal);
        Assert.Contains("redirect standard input", $"{terminal.Error}", StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_compressed_backup_is_restored()
    {
        await using var cluster = await ApiCluster.StartAsync();
        await cluster.SetAsync("k", new("1"u8.ToArray(), Value.Json));
        var backup = await cluster.RunAsync("backup", "-");
        var file = cluster.PathOf("backup.gz");
        await using (var gzip = new GZipStream(File.Create(file), CompressionLevel.Fastest))
            await gzip.WriteAsync(backup.Bytes);
        await cluster.RunAsync("clear", "--yes");
        await cluster.RunAsync("restore", file);
        Assert.Single(await cluster.ListAsync());
    }

    [UnixTheory]
    [InlineData("backup")]
    [InlineData("export")]
    public async Task A_named_pipe_is_written_and_stays(string command)
    {
        await using var cluster = await ApiCluster.StartAsync();
        await cluster.SetAsync("k", new("1"u8.ToArray(), Value.Json));
        var (pipe, whole) = (cluster.PathOf("pipe"), new MemoryStream());
        using (var make = Process.Start("mkfifo", pipe)) await make.WaitForExitAsync();
        var reading = Task.Run(async () =>
        {
            await using var reader = File.OpenRead(pipe);
            await reader.CopyToAsync(whole);
        });
        await cluster.RunAsync(command, pipe);
        await reading.Soon();
        Assert.Equal([pipe], Directory.GetFiles(Path.GetDirectoryName(pipe)!, "pipe*"));
        var back = cluster.Terminal();
        back.RawInput = whole.ToArray();
        string[] reads = command == "backup" ? ["restore", "-", "--dry-run"] : ["import", "-"];
        Assert.Equal(0, await back.RunAsync(reads));
    }

    [LinuxTheory]
    [InlineData("backup")]
    [InlineData("export")]
    public async Task A_full_device_is_not_a_success(string command)
    {
        await using var cluster = await ApiCluster.StartAsync();
        await cluster.SetAsync("k", new("1"u8.ToArray(), Value.Json));
        var terminal = cluster.Terminal();
        Assert.Equal(6, await terminal.RunAsync(command, "/dev/full"));
        Assert.Contains("No space left", $"{terminal.Error}", StringComparison.Ordinal);
    }

    [UnixTheory]
    [InlineData("backup", "no/folder/file", "There is no folder")]
    [InlineData("export", "no/folder/file", "There is no folder")]
    [InlineData("backup", "/dev/no-such-device", "There is no device")]
    [InlineData("export", "/dev/no-such-device", "There is no device")]
    [InlineData("backup", "/", "is a folder")]
    [InlineData("export", "/", "is a folder")]
    [InlineData("export", "", "is empty")]
    public async Task A_target_that_cannot_be_written_is_refused_before_anything_is_read(
        string command, string file, string why)
    {
        var terminal = new FakeTerminal();
        Assert.Equal(1, await terminal.RunAsync(command, file, "--server", "127.0.0.1:9"));
        Assert.Contains(why, $"{terminal.Error}", StringComparison.Ordinal);
    }

    [UnixTheory]
    [InlineData("backup", "--force")]
    [InlineData("export", "--force")]
    public async Task A_link_stays_a_link_and_the_file_that_it_names_is_replaced(string command, string option)
    {
        await using var cluster = await ApiCluster.StartAsync();
        await cluster.SetAsync("k", new("1"u8.ToArray(), Value.Json));
        var folder = Directory.CreateDirectory(cluster.PathOf("copies")).FullName;
        var (link, second, file) = (cluster.PathOf("latest"), cluster.PathOf("second"), Path.Combine(folder, "monday"));
        File.CreateSymbolicLink(link, "second");
        File.CreateSymbolicLink(second, "copies/monday");
        await cluster.RunAsync(command, link, option); // also where the file does not exist yet
        Assert.NotEqual(0, new FileInfo(file).Length);
        await File.WriteAllTextAsync(file, "old");
        await cluster.RunAsync(command, link, option);
        Assert.Equal("second", new FileInfo(link).LinkTarget);
        Assert.NotEqual("old", await File.ReadAllTextAsync(file));
        Assert.Equal([file], Directory.GetFiles(folder));
    }

    /// <summary>As in a container: a mounted file cannot be renamed, and its folder may be read-only.</summary>
    [NamespaceTheory, Tier(2)]
    [InlineData("backup old --force", "mount --bind old old")]
    [InlineData("export ./old --force", "mount --bind old old")]
    [InlineData("export ./old --force",
        "mount --bind . . && cd \"$PWD\" && mount --bind old old && mount -o remount,bind,ro . && ! touch new")]
    public async Task A_mounted_file_is_overwritten(string command, string mounts)
    {
        await using var cluster = await ApiCluster.StartAsync();
        await cluster.SetAsync("k", new("1"u8.ToArray(), Value.Json));
        var old = cluster.PathOf("old");
        await File.WriteAllTextAsync(old, new string('x', 10_000));
        var script = $"{mounts} && exec \"$0\" \"$1\" {command}";
        using var kv = PipeTests.Start(Path.GetDirectoryName(old)!, $"exec unshare -rm sh -c '{script}' \"$0\" \"$1\"");
        var errors = await kv.StandardError.ReadToEndAsync();
        await kv.WaitForExitAsync();
        Assert.True(kv.ExitCode == 0, errors);
        Assert.DoesNotContain("xxx", await File.ReadAllTextAsync(old), StringComparison.Ordinal);
        Assert.Equal([old], Directory.GetFiles(Path.GetDirectoryName(old)!, "old*"));
    }
}

public sealed class NamespaceTheoryAttribute : TheoryAttribute
{
    private static readonly bool IsPossible = OperatingSystem.IsLinux() && Try();

    public NamespaceTheoryAttribute() => Skip = IsPossible ? null : "This user cannot create a mount namespace.";

    private static bool Try()
    {
        using var probe = Process.Start("sh", ["-c", "unshare -rm true 2> /dev/null"]);
        probe.WaitForExit();
        return probe.ExitCode == 0;
    }
}
