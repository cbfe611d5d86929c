using System.Collections.Concurrent;
using Microsoft.AspNetCore.Http;
using OrleansKv.Cli.Tests.Support;

namespace OrleansKv.Cli.Tests.Backups;

/// <summary>--application, and what backups do with the keys of applications (docs/backup.md).</summary>
public class ApplicationCommandTests
{
    private const string Member = Applications.Transient + "prod/members";

    [Fact]
    public async Task A_restore_brings_applications_back_without_their_membership()
    {
        await using var from = await FilledAsync();
        await from.RunAsync("backup", from.PathOf("backup"));
        await using var to = await ApiCluster.StartAsync();
        await to.RunAsync("restore", from.PathOf("backup"));
        Assert.Equal(["plain"], await KeysAsync(to));
        Assert.Equal(["a", "b"], await KeysAsync(to, "--application", "shop"));
        Assert.Equal(["c"], await KeysAsync(to, "--application", "bank"));
    }

    [Fact]
    public async Task An_application_that_the_cluster_has_is_restored_only_if_it_is_named()
    {
        await using var cluster = await FilledAsync();
        var file = cluster.PathOf("backup");
        await cluster.RunAsync("backup", file);
        await cluster.RunAsync("del", "a", "--application", "shop");
        await cluster.RunAsync("clear", "--yes");
        var said = await FailAsync(cluster.Terminal(), ExitCode.ConditionFailed, "restore", file);
        Assert.Contains("the application shop, so this left out its 2 keys", said, StringComparison.Ordinal);
        Assert.Equal(["b", Member], await KeysAsync(cluster, "--application", "shop"));

        await cluster.RunAsync("del", "c", "--application", "bank");
        said = await FailAsync(cluster.Terminal(), ExitCode.ConditionFailed, "restore", file, "--application", "shop");
        Assert.Contains("1 key of applications already existed", said, StringComparison.Ordinal);
        Assert.Equal(["a", "b", Member], await KeysAsync(cluster, "--application", "shop"));
        Assert.Empty(await KeysAsync(cluster, "--application", "bank"));
        Assert.Equal(["plain"], await KeysAsync(cluster));
        Assert.Equal(ExitCode.Usage, await cluster.Terminal().RunAsync("restore", file, "--application", "other"));
    }

    [Fact]
    public async Task A_restore_gives_an_application_another_name_and_leaves_the_old_one_alone()
    {
        await using var cluster = await FilledAsync();
        var file = cluster.PathOf("backup");
        await cluster.RunAsync("backup", file);
        await cluster.RunAsync("del", "a", "--application", "shop");
        await cluster.RunAsync("restore", file, "--application", "shop", "--as", "store");
        Assert.Equal(["a", "b"], await KeysAsync(cluster, "--application", "store"));
        Assert.Equal(["b", Member], await KeysAsync(cluster, "--application", "shop"));
        await cluster.RunAsync("restore", file, "--application", "bank", "--as", "shop");
        Assert.Equal(["b", "c", Member], await KeysAsync(cluster, "--application", "shop"));
        Assert.Contains("--application", await FailAsync(cluster.Terminal(), 1, "restore", file, "--as", "store"));
        var said = await FailAsync(cluster.Terminal(), 1, "restore", file, "--application", "shop", "--as", "a/b");
        Assert.Contains(Applications.NameRule, said);
    }

    [Fact]
    public async Task A_restore_of_one_application_counts_only_its_keys()
    {
        await using var cluster = await FilledAsync();
        string[] restore = ["restore", cluster.PathOf("backup"), "--application", "bank", "--as"];
        await cluster.RunAsync("backup", cluster.PathOf("backup"));
        Assert.Contains("Restored 1 of 1 key.", $"{(await cluster.RunAsync([.. restore, "first"])).Error}");
        var json = await cluster.RunAsync([.. restore, "second", "--json"]);
        Assert.Contains("\"keys\":1,\"restored\":1,", $"{json.Out}");
    }

    [Fact]
    public async Task A_mistyped_application_is_reported_by_backup_export_and_dry_run()
    {
        await using var cluster = await FilledAsync();
        var file = cluster.PathOf("backup");
        foreach (var command in new[] { "export", "backup" })
            Assert.Contains(
                "The application shpo has no keys: check its name. The cluster has: bank, shop.",
                $"{(await cluster.RunAsync(command, "-", "--application", "shpo")).Error}");
        await cluster.RunAsync("backup", file);
        var said = await FailAsync(cluster.Terminal(), 1, "restore", file, "--application", "shpo", "--dry-run");
        Assert.Contains("has no keys of the application shpo. It has: bank, shop.", said);
    }

    [Fact]
    public async Task A_dry_run_says_what_a_restore_would_do_and_changes_nothing()
    {
        await using var cluster = await FilledAsync();
        var file = cluster.PathOf("backup");
        await cluster.RunAsync("backup", file);
        await SaysAsync("be refused: the cluster has keys, such as 'plain'");
        await SaysAsync("create only missing keys: the application shop has keys", "--application", "shop");
        await SaysAsync("create 2 keys", "--application", "shop", "--as", "store");
        await cluster.RunAsync("clear", "--yes");
        await SaysAsync("leave out the applications that the cluster has: bank, shop");

        async Task SaysAsync(string outlook, params string[] more)
        {
            var changes = cluster.Changes;
            var run = await cluster.RunAsync(["restore", file, "--dry-run", .. more]);
            Assert.Contains($"A restore would {outlook}", $"{run.Out}");
            Assert.Equal(changes, cluster.Changes);
        }
    }

    [Fact]
    public async Task No_reminder_is_sent_before_all_state_is_restored()
    {
        await using var from = await ApiCluster.StartAsync();
        foreach (var key in new[] { "reminders/r", "state/s" })
            await from.RunAsync("set", key, "1", "--application", "shop");
        var file = from.PathOf("backup");
        await from.RunAsync("backup", file);
        await using var to = await ApiCluster.StartAsync();
        var parts = new ConcurrentQueue<string>();
        to.Fault = async context =>
        {
            if (!IsPart(context)) return false;
            context.Request.EnableBuffering();
            var body = await new StreamReader(context.Request.Body).ReadToEndAsync();
            context.Request.Body.Position = 0;
            parts.Enqueue(body.Contains("reminders/r", StringComparison.Ordinal) ? "reminder" : "state");
            if (parts.Count > 1) return false;
            await Replies.Busy(context);
            return true;
        };
        await to.RunAsync("restore", file, "--application", "shop");
        Assert.Equal(["state", "state", "reminder"], parts);
        Assert.Equal(["reminders/r", "state/s"], await KeysAsync(to, "--application", "shop"));
    }

    [Fact]
    public async Task The_restore_of_one_application_raises_the_floor_or_restores_nothing()
    {
        await using var from = await FilledAsync();
        for (var i = 0; i < 5; i++) await from.RunAsync("set", "a", "1", "--application", "shop");
        var file = from.PathOf("backup");
        await from.RunAsync("backup", file);
        await using var to = await ApiCluster.StartAsync();
        to.Fault = async context =>
        {
            if (context.Request.Path != "/_/apps/bank/_/floor") return false;
            await Replies.ProblemAsync(context, 403, "The token is limited.");
            return true;
        };
        var said = await FailAsync(to.Terminal(), ExitCode.ConditionFailed, "restore", file, "--application", "bank");
        Assert.Matches("Nothing was restored.*The token is limited", said);
        Assert.Empty(to.Store.Restores.Known.Unfinished);

        to.Fault = _ => Task.FromResult(false);
        await to.RunAsync("restore", file, "--application", "shop");
        var read = await to.Store.GetAsync(Applications.Stored("shop", Key.From("a")), default, default);
        Assert.True(Assert.IsType<ReadResult.Found>(read).Revision > 6);
        Assert.Empty(await KeysAsync(to, "--application", "bank"));
    }

    [Fact]
    public async Task The_advice_after_an_abandoned_restore_leads_to_a_whole_one()
    {
        await using var from = await FilledAsync();
        var file = from.PathOf("backup");
        await from.RunAsync("backup", file);
        await using var to = await ApiCluster.StartAsync();
        await to.RunAsync("set", "own", "1", "--application", "bank");
        to.Fault = async context =>
        {
            if (context.Request.Path != "/_/restore") return false;
            await Poll.UntilAsync("shop", async () => (await KeysAsync(to, "--application", "shop")).Length == 2);
            await Replies.ProblemAsync(context, 400, "Refused.");
            return true;
        };
        var terminal = to.Terminal();
        terminal.RawInput = await File.ReadAllBytesAsync(file);
        var said = await FailAsync(terminal, ExitCode.Usage, "restore", "-");
        Assert.Contains("'kv restore --abandon' to give up", said, StringComparison.Ordinal);
        said = $"{(await to.RunAsync("restore", "--abandon")).Error}";
        Assert.Contains("run 'kv clear' and 'kv clear --application shop'.", said, StringComparison.Ordinal);

        to.Fault = _ => Task.FromResult(false);
        await to.RunAsync("clear", "--yes", "--application", "shop");
        await to.RunAsync("restore", file, "--application", "shop");
        Assert.Equal(["a", "b"], await KeysAsync(to, "--application", "shop"));
    }

    [Fact]
    public async Task An_export_does_not_leave_out_applications_unasked()
    {
        await using var cluster = await FilledAsync();
        Assert.Contains("these applications: bank, shop.", await FailAsync(cluster.Terminal(), 1, "export"));
        Assert.Empty($"{(await cluster.RunAsync("export", "--prefix", "*")).Error}");
        Assert.Empty($"{(await cluster.RunAsync("export", "--application", "shop")).Error}");
    }

    [Fact]
    public async Task The_advice_after_an_interrupted_restore_of_one_application_keeps_its_live_keys()
    {
        await using var cluster = await FilledAsync();
        var file = cluster.PathOf("backup");
        await cluster.RunAsync("backup", file);
        await cluster.RunAsync("del", "a", "--application", "shop");
        await cluster.RunAsync("set", "live", "1", "--application", "shop");
        cluster.Fault = async context =>
        {
            if (!IsPart(context)) return false;
            await Replies.ProblemAsync(context, 400, "Refused.");
            return true;
        };
        var said = await RestoreAsync(ExitCode.Usage);
        Assert.DoesNotContain("kv clear", said, StringComparison.Ordinal);
        Assert.Contains("Run the same command again", said, StringComparison.Ordinal);

        cluster.Fault = _ => Task.FromResult(false);
        Assert.Contains("Resuming", await RestoreAsync(ExitCode.Ok));
        Assert.Equal(["a", "b", Member, "live"], await KeysAsync(cluster, "--application", "shop"));

        async Task<string> RestoreAsync(int code)
        {
            var terminal = cluster.Terminal();
            terminal.RawInput = await File.ReadAllBytesAsync(file);
            return await FailAsync(terminal, code, "restore", "-", "--application", "shop");
        }
    }

    [Fact]
    public async Task An_application_needs_no_higher_floor_for_its_own_backup()
    {
        await using var cluster = await FilledAsync();
        var file = cluster.PathOf("backup");
        await cluster.RunAsync("backup", file, "--application", "bank");
        cluster.Fault = async context =>
        {
            if (context.Request.Path != "/_/apps/bank/_/floor") return false;
            await Replies.ProblemAsync(context, 403, "Forbidden.");
            return true;
        };
        foreach (var part in new string[][] { ["--key", "c"], [] })
        {
            await cluster.RunAsync("del", "c", "--application", "bank");
            var run = await cluster.RunAsync(["restore", file, "--application", "bank", .. part]);
            Assert.DoesNotContain("floor", $"{run.Error}", StringComparison.Ordinal);
            Assert.Equal(["c"], await KeysAsync(cluster, "--application", "bank"));
        }
    }

    [Fact]
    public async Task Clearing_an_application_deletes_its_keys_and_no_others()
    {
        await using var cluster = await FilledAsync();
        var run = await cluster.RunAsync("clear", "--yes", "--application", "shop");
        Assert.Equal("deleted 3 keys", run.Out.ToString().Trim());
        Assert.Empty(await KeysAsync(cluster, "--application", "shop"));
        Assert.Equal(["c"], await KeysAsync(cluster, "--application", "bank"));
        Assert.Equal(["plain"], await KeysAsync(cluster));
        Assert.Equal(ExitCode.Usage, await cluster.Terminal().RunAsync("clear", "--yes", "--application", ""));
    }

    private static bool IsPart(HttpContext context) => context.Request.Path == "/_/apps/shop/_/restore";

    /// <returns>The messages of the command.</returns>
    private static async Task<string> FailAsync(FakeTerminal terminal, int code, params string[] arguments)
    {
        Assert.Equal(code, await terminal.RunAsync(arguments));
        return terminal.Error.ToString();
    }

    private static async Task<ApiCluster> FilledAsync()
    {
        var cluster = await ApiCluster.StartAsync();
        await cluster.RunAsync("set", "plain", "1");
        foreach (var key in new[] { "a", "b", Member })
            await cluster.RunAsync("set", key, "1", "--application", "shop");
        await cluster.RunAsync("--application", "bank", "set", "c", "1");
        return cluster;
    }

    private static async Task<string[]> KeysAsync(ApiCluster cluster, params string[] options) =>
        (await cluster.RunAsync(["keys", .. options])).Out.ToString()
            .Split('\n', StringSplitOptions.RemoveEmptyEntries);
}
