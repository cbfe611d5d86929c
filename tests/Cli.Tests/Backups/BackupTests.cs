using System.Text.Json;
using Microsoft.Extensions.Time.Testing;
using OrleansKv.Backups;
using OrleansKv.Cli.Backups;
using OrleansKv.Cli.Tests.Support;

namespace OrleansKv.Cli.Tests.Backups;

/// <summary>docs/backup.md: what 'kv backup' writes.</summary>
public class BackupTests
{
    [Fact]
    public async Task A_file_that_exists_is_replaced_only_with_force()
    {
        await using var cluster = await ApiCluster.StartAsync();
        await cluster.SetAsync("k", new("1"u8.ToArray(), Value.Json));
        var file = cluster.PathOf("backup");
        await File.WriteAllTextAsync(file, "precious");
        var refused = cluster.Terminal();
        Assert.Equal(1, await refused.RunAsync("backup", file));
        Assert.Contains("use --force to replace it", refused.Error.ToString(), StringComparison.Ordinal);
        Assert.Equal("precious", await File.ReadAllTextAsync(file));

        await cluster.RunAsync("backup", file, "--force");
        await cluster.RunAsync("restore", file, "--dry-run");
    }

    [Fact]
    public async Task Two_backups_do_not_write_the_same_file()
    {
        await using var cluster = await ApiCluster.StartAsync();
        var file = cluster.PathOf("backup");
        foreach (var command in new[] { "backup", "export" })
        {
            using var first = new PartFile(file);
            var second = cluster.Terminal();
            Assert.Equal(1, await second.RunAsync(command, file));
            Assert.StartsWith("Another command is writing", $"{second.Error}");
            Assert.Equal(1, await cluster.Terminal().RunAsync(command, cluster.PathOf("absent/backup")));
        }
        await cluster.RunAsync("backup", file);
        await cluster.RunAsync("restore", file, "--dry-run");
    }

    [Fact]
    public async Task A_file_that_came_while_the_backup_ran_is_not_replaced()
    {
        await using var cluster = await ApiCluster.StartAsync();
        var file = cluster.PathOf("backup");
        cluster.Fault = async context =>
        {
            if (context.Request.Path == "/_/backup") await File.WriteAllTextAsync(file, "precious");
            return false;
        };
        Assert.Equal(1, await cluster.Terminal().RunAsync("backup", file));
        Assert.Equal("precious", await File.ReadAllTextAsync(file));
        Assert.False(File.Exists(file + ".kv-part"));
    }

    [Fact]
    public async Task A_backup_that_fails_or_is_interrupted_leaves_the_old_file_and_no_part_of_the_new_one()
    {
        await using var cluster = await ApiCluster.StartAsync();
        await cluster.SetAsync("k", new("1"u8.ToArray(), Value.Json));
        var file = cluster.PathOf("backup");
        await cluster.RunAsync("backup", file);
        var old = await File.ReadAllBytesAsync(file);
        var terminal = cluster.Terminal();
        var isInterrupted = false;
        cluster.Fault = async context =>
        {
            if (context.Request.Path != "/_/backup") return false;
            if (isInterrupted) terminal.Interrupts.Raise();
            await Replies.ProblemAsync(context, 503, "no majority");
            return true;
        };
        Assert.Equal(4, await cluster.Terminal().RetryAsync("backup", file, "--force", "--timeout", "0.2"));
        isInterrupted = true;
        Assert.Equal(130, await terminal.RunAsync("backup", file, "--force"));
        Assert.Equal(old, await File.ReadAllBytesAsync(file));
        Assert.Equal([file], Directory.GetFiles(Path.GetDirectoryName(file)!, "backup*"));
    }

    [Fact]
    public async Task A_page_that_was_damaged_on_its_way_ends_the_backup()
    {
        await using var cluster = await ApiCluster.StartAsync();
        cluster.Fault = async context =>
        {
            if (context.Request.Path != "/_/backup") return false;
            await context.Response.Body.WriteAsync(new byte[40]);
            return true;
        };
        var terminal = cluster.Terminal();
        Assert.Equal(4, await terminal.RetryAsync("backup", cluster.PathOf("backup"), "--timeout", "3"));
        Assert.Contains("not from an OrleansKv node", terminal.Error.ToString(), StringComparison.Ordinal);
        Assert.False(File.Exists(cluster.PathOf("backup")));
    }

    [Fact]
    public async Task The_result_and_the_content_are_shown_as_JSON_for_scripts()
    {
        await using var cluster = await ApiCluster.StartAsync();
        for (var i = 0; i < 3; i++) await cluster.SetAsync("k", new("1"u8.ToArray(), Value.Json));
        var file = cluster.PathOf("backup");
        var backup = JsonElement.Parse((await cluster.RunAsync("backup", file, "--json")).Out.ToString());
        Assert.Equal((1, 3), (Number(backup, "keys"), Number(backup, "highestRevision")));
        Assert.Equal(new FileInfo(file).Length, Number(backup, "bytes"));
        var content = (await cluster.RunAsync("restore", file, "--dry-run", "--json")).Out.ToString();
        var shown = JsonElement.Parse(content);
        Assert.Equal((1, 3, 0), (Number(shown, "keys"), Number(shown, "highestRevision"), Number(shown, "expired")));
        Assert.Equal(cluster.ClusterId, shown.GetProperty("clusterId").GetString());
        Assert.Equal(BackupHeader.PointInTime, Number(shown, "format"));
        Assert.True(backup.GetProperty("snapshot").GetBoolean() && shown.GetProperty("snapshot").GetBoolean());
    }

    [Theory]
    [InlineData(0)]
    [InlineData(3)]
    public async Task A_backup_whose_snapshot_is_lost_begins_again(int losses)
    {
        await using var cluster = await LosingSnapshotsAsync(losses);
        var file = cluster.PathOf("backup");
        await cluster.RunAsync("backup", file, "--rate", "1000000");
        var shown = JsonDocument.Parse($"{(await cluster.RunAsync("restore", file, "--dry-run", "--json")).Out}");
        Assert.True(shown.RootElement.GetProperty("snapshot").GetBoolean());
        Assert.Equal(1001 + losses, Number(shown.RootElement, "keys"));
    }

    [Fact]
    public async Task Without_a_snapshot_a_backup_fails_and_only_a_flag_copies_key_by_key()
    {
        await using var cluster = await LosingSnapshotsAsync(int.MaxValue);
        var file = cluster.PathOf("backup");
        await File.WriteAllTextAsync(file, "precious");
        var terminal = cluster.Terminal();
        Assert.Equal(ExitCode.Unavailable, await terminal.RunAsync("backup", file, "--force", "--rate", "1000000"));
        Assert.Contains("could not provide a point-in-time snapshot (It is lost)", $"{terminal.Error}");
        Assert.Equal("precious", await File.ReadAllTextAsync(file));
        Assert.Equal([file], Directory.GetFiles(Path.GetDirectoryName(file)!, "backup*"));

        await cluster.RunAsync("set", "k", "1", "--application", "shop");
        var copied = await cluster.RunAsync("backup", file, "--force", "--key-by-key", "--rate", "1000000");
        Assert.Contains("not a snapshot", $"{copied.Error}");
        var shown = $"{(await cluster.RunAsync("restore", file, "--dry-run")).Out}";
        Assert.Matches("(?s)snapshot +no.*keys +1,006.*applications +shop", shown);
    }

    [Fact]
    public async Task A_backup_says_if_no_node_gives_the_floor_of_deleted_keys()
    {
        await using var cluster = await ApiCluster.StartAsync();
        cluster.Fault = async context =>
        {
            if (!context.Request.Query.ContainsKey("floor")) return false;
            await Replies.ProblemAsync(context, 503, "catching up");
            return true;
        };
        var terminal = cluster.Terminal();
        string[] command = ["backup", cluster.PathOf("backup"), "--application", "shop", "--timeout", "1", "--json"];
        Assert.Equal(0, await terminal.RetryAsync(command));
        Assert.Contains("\"coversDeleted\":false", $"{terminal.Out}");
    }

    [UnixFact, System.Runtime.Versioning.UnsupportedOSPlatform("windows")]
    public async Task Only_the_owner_may_read_a_backup()
    {
        await using var cluster = await ApiCluster.StartAsync();
        await cluster.RunAsync("backup", cluster.PathOf("backup"));
        Assert.Equal(
            UnixFileMode.UserRead | UnixFileMode.UserWrite, File.GetUnixFileMode(cluster.PathOf("backup")));
    }

    [Fact]
    public async Task A_backup_reads_no_more_keys_a_second_than_its_rate_and_does_not_make_up_for_a_stall()
    {
        var time = new FakeTimeProvider();
        var throttle = new Throttle(keysPerSecond: 100, time);
        await LastsAsync(500, throttle.WaitAsync(50, 0, default));
        await LastsAsync(1000, throttle.WaitAsync(50, 50 * Throttle.KeyBytes, default));
        time.Advance(TimeSpan.FromMinutes(1));
        await LastsAsync(100, throttle.WaitAsync(110, Throttle.KeyBytes - 1, default)); // a second is made up for

        async Task LastsAsync(int milliseconds, Task wait)
        {
            time.Advance(TimeSpan.FromMilliseconds(milliseconds - 1));
            Assert.False(wait.IsCompleted);
            time.Advance(TimeSpan.FromMilliseconds(1));
            await wait.WaitAsync(TimeSpan.FromMinutes(1));
        }
    }

    [Theory]
    [InlineData("0")]
    [InlineData("-1")]
    [InlineData("fast")]
    public async Task A_rate_that_is_no_rate_is_refused(string rate)
    {
        await using var cluster = await ApiCluster.StartAsync();
        Assert.Equal(1, await cluster.Terminal().RunAsync("backup", cluster.PathOf("backup"), "--rate", rate));
        Assert.False(File.Exists(cluster.PathOf("backup")));
    }

    /// <summary>Starts a cluster with two pages of keys, which loses some snapshots after their first page.</summary>
    private static async Task<ApiCluster> LosingSnapshotsAsync(int losses)
    {
        var cluster = await ApiCluster.StartAsync(2);
        for (var i = 0; i < 1001; i++) await cluster.SetAsync($"k{i}", new("1"u8.ToArray(), Value.Json));
        var written = 0;
        cluster.Fault = async context =>
        {
            if (!context.Request.Query.ContainsKey("snapshot") || context.Request.Query["cursor"] == "") return false;
            await cluster.SetAsync($"z{written++}", new("1"u8.ToArray(), Value.Json));
            if (written <= losses) cluster.Store.LoseSnapshots();
            return false;
        };
        return cluster;
    }

    private static long Number(JsonElement holder, string name) => holder.GetProperty(name).GetInt64();
}
