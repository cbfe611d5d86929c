using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using System.Text.RegularExpressions;
using OrleansKv.TestKit.Stores;

namespace OrleansKv.Processes;

/// <summary>docs/operations.md, Backups: its commands, against real nodes.</summary>
[Tier(2)]
public sealed class BackupTests(CommandLine kv) : IClassFixture<CommandLine>
{
    private const int Visits = 5;

    private static readonly ManualPage Page = ManualPage.Read("docs/operations.md").Section("## Backups");

    [Fact]
    public async Task The_commands_of_the_page_restore_a_running_cluster_into_another_one()
    {
        using var folder = new TempFolder();
        await kv.OkAsync("set greeting hello --ttl 3600");
        for (var i = 1; i < Visits; i++) await kv.OkAsync("incr visits", "");
        var (home, commands, port) = (kv.Home, Commands(), FreePorts.NextCluster());
        Assert.Equal(["backup", "restore", "export", "up", "restore", "down"], commands.Select(c => c.Split(' ')[0]));
        foreach (var command in commands)
        {
            if (command.StartsWith("export KV_HOME=", StringComparison.Ordinal))
            {
                home = folder["practice"];
                continue;
            }
            var words = command.Replace("kv.backup", folder["kv.backup"], StringComparison.Ordinal)
                .Replace("5000", $"{port}", StringComparison.Ordinal);
            if (words == "down") await RestoredAsync(home);
            var run = await KvCommand.RunAsync(home, words);
            Assert.True(run.Code == 0, $"kv {words} ended with {run}");
            if (words.StartsWith("up ", StringComparison.Ordinal)) CommandLine.Watch(home);
        }
    }

    [Fact]
    public async Task Up_restores_into_a_new_cluster_once_and_never_into_one_that_has_other_data()
    {
        using var folder = new TempFolder();
        var (home, file) = (folder["home"], folder["kv.backup"]);
        await File.WriteAllTextAsync(file, "{}");
        Assert.Contains("is not a backup", (await KvCommand.RunAsync(home, $"up --restore {file}")).ToString());
        await BackupFiles.WriteAsync(file, 40, BackupFiles.Entry("saved"));
        Assert.Equal(3, (await KvCommand.RunAsync(kv.Home, $"up --detach --restore {file}")).Code);

        var up = $"up --detach --standalone --ports {FreePorts.NextCluster()} --restore {file}";
        var first = await KvCommand.RunAsync(home, up);
        Assert.True(first.Code == 0, first.ToString());
        CommandLine.Watch(home);
        Assert.Equal("saved", (await KvCommand.RunAsync(home, "get saved --server C")).Output);
        Assert.Matches("\"revision\":\\d{16}", (await KvCommand.RunAsync(home, "set saved newer --json")).Output);
        Assert.Contains("not restored again", (await KvCommand.RunAsync(home, up)).ToString());
        Assert.Equal("newer", (await KvCommand.RunAsync(home, "get saved")).Output);
        Assert.Equal(0, (await KvCommand.RunAsync(home, "down")).Code);
    }

    [Fact]
    public async Task A_cluster_that_is_started_after_a_failed_restore_does_not_pass_for_the_backup()
    {
        using var folder = new TempFolder();
        var (home, file, ports) = (folder["home"], folder["kv.backup"], FreePorts.NextCluster());
        await BackupFiles.WriteAsync(file, 40, BackupFiles.Entry("saved"));
        Directory.CreateDirectory(home);
        await File.WriteAllTextAsync(Path.Combine(home, "cluster.json"), $$"""
            { "nodes": { "A": { "http": "127.0.0.1:{{ports}}", "peer": "127.0.0.1:{{ports + 1}}" } },
              "disk": { "reserveMiB": 64 } }
            """);
        using (var other = new TcpListener(IPAddress.Loopback, ports))
        {
            other.Start();
            Assert.NotEqual(0, (await KvCommand.RunAsync(home, $"up --detach --restore {file}")).Code);
        }
        Assert.Equal(0, (await KvCommand.RunAsync(home, "server start A")).Code);
        CommandLine.Watch(home);
        Assert.Equal(3, (await KvCommand.RunAsync(home, $"up --detach --restore {file}")).Code);
        Assert.Equal(0, (await KvCommand.RunAsync(home, "down")).Code);
    }

    [Fact]
    public async Task The_line_for_cron_writes_a_backup_and_deletes_old_ones()
    {
        using var folder = new TempFolder();
        await kv.OkAsync("set k v");
        var old = folder["kv-2026-01-01.backup"];
        await File.WriteAllTextAsync(old, "");
        File.SetLastWriteTimeUtc(old, DateTime.UtcNow.AddDays(-20));
        var line = Page.Lines("crontab").Single();
        var shell = Regex.Replace(line.Trim(), @"^(\S+ ){5}\s*", "").Replace("\\%", "%", StringComparison.Ordinal)
            .Replace("/etc/orleanskv", kv.Home, StringComparison.Ordinal)
            .Replace("/opt/orleanskv/kv", $"dotnet {Repository.Command}", StringComparison.Ordinal)
            .Replace("/backups", folder.Path, StringComparison.Ordinal);
        var run = await ProgramRun.EndAsync(new ProcessStartInfo("bash", ["-c", shell]));
        Assert.True(run.Code == 0, run.ToString());
        var written = Assert.Single(Directory.GetFiles(folder.Path));
        Assert.Matches(@"kv-\d{4}-\d\d-\d\d\.backup$", written);
        await kv.OkAsync($"restore {written} --dry-run");
    }

    private static string[] Commands() =>
        [.. Page.Lines("sh").Select(line => line.Replace("./kv ", "", StringComparison.Ordinal))];

    private static async Task RestoredAsync(string home)
    {
        Assert.Equal("hello", (await KvCommand.RunAsync(home, "get greeting --server C")).Output);
        Assert.InRange(double.Parse((await KvCommand.RunAsync(home, "ttl greeting")).Output.Split(' ')[0],
            System.Globalization.CultureInfo.InvariantCulture), 1, 3600);
        Assert.Equal($"{Visits}", (await KvCommand.RunAsync(home, "incr visits")).Output);
        var changed = (await KvCommand.RunAsync(home, "set new value --json")).Output;
        var revision = long.Parse(Regex.Match(changed, "\"revision\":(\\d+)").Groups[1].Value,
            System.Globalization.CultureInfo.InvariantCulture);
        Assert.True(revision >= Visits, changed);
    }
}
