using Microsoft.AspNetCore.Http;
using OrleansKv.Cli.Tests.Support;

namespace OrleansKv.Cli.Tests.Backups;

/// <summary>A restore or an import loses nothing that clients write, and moves no sequence backward.</summary>
public sealed class RestoreBesideClientsTests : IAsyncLifetime
{
    private ApiCluster _from = null!, _to = null!;

    public static TheoryData<string[]> Scopes => new([], ["--application", "shop"]);

    private string File => _from.PathOf("backup");

    public async Task InitializeAsync() =>
        (_from, _to) = (await ApiCluster.StartAsync(), await ApiCluster.StartAsync());

    public async Task DisposeAsync()
    {
        await _from.DisposeAsync();
        await _to.DisposeAsync();
    }

    [Fact]
    public async Task A_write_just_before_the_nodes_block_writes_ends_the_restore()
    {
        await SaveAsync([]);
        _to.Fault = async context =>
        {
            if (context.Request.Method == "POST") await _to.SetAsync("mine", Value.FromJson(1));
            return false;
        };
        var terminal = _to.Terminal();
        Assert.Equal(ExitCode.ConditionFailed, await terminal.RunAsync("restore", File));
        Assert.Contains("this one has keys, such as 'mine'", $"{terminal.Error}");
        Assert.Equal("mine", await PrintedAsync(["keys"]));
        Assert.Equal((0, 0), (_to.Store.Restores.Known.Unfinished.Count, _to.Store.Restores.Known.DataIds.Count));
    }

    [Fact]
    public async Task Keys_that_were_deleted_after_one_restore_come_back_with_the_next()
    {
        await SaveAsync([]);
        await _to.RunAsync("restore", File);
        foreach (var (key, _) in await _to.ListAsync()) await _to.RunAsync("del", key.Text);
        await _to.RunAsync("restore", File);
        Assert.Equal(4, (await _to.ListAsync()).Count);
    }

    [Fact]
    public async Task The_floor_is_raised_up_to_the_last_page()
    {
        await SaveAsync([]);
        var cursors = new List<string>();
        _to.Fault = async context =>
        {
            if (context.Request.Path != "/_/floor") return false;
            cursors.Add($"{context.Request.Query["cursor"]}");
            if (cursors.Count > 1) return false;
            await context.Response.WriteAsJsonAsync(new { cursor = "k %+&ü" });
            return true;
        };
        await _to.RunAsync("restore", File);
        Assert.Equal(["", "k %+&ü"], cursors);
    }

    [Fact]
    public async Task A_push_onto_a_live_application_during_its_restore_comes_after_the_saved_entries()
    {
        string[] scope = ["--application", "shop"];
        await SaveAsync(scope);
        await _to.RunAsync(["set", "live", "1", .. scope]);
        _to.Fault = async context =>
        {
            if (IsPart(context)) await _to.PushAsync("Q/", scope);
            return false;
        };
        Assert.Equal(ExitCode.ConditionFailed, await _to.Terminal().RunAsync(["restore", File, .. scope]));
        foreach (var value in "saved saved saved new".Split(' '))
            Assert.EndsWith(value, await PrintedAsync(["take", "Q/", .. scope]));
    }

    [Theory, MemberData(nameof(Scopes))]
    public async Task An_unfinished_restore_is_neither_backed_up_nor_replaced_by_that_of_another_file(string[] scope)
    {
        await SaveAsync(scope);
        await InterruptAsync(scope);
        var other = _from.PathOf("other");
        await RefusedAsync(ExitCode.Unavailable, "a restore is unfinished", ["backup", other]);
        await RefusedAsync(ExitCode.Unavailable, "a restore is unfinished", ["backup", other, "--key-by-key"]);
        await _from.RunAsync("set", "more", "1");
        await _from.RunAsync("backup", other);
        await RefusedAsync(ExitCode.ConditionFailed, "is not the backup being restored", ["restore", other]);
        Assert.Contains("would resume", await PrintedAsync(["restore", File, "--dry-run", .. scope]));
        Assert.EndsWith("Restored 4 of 4 keys.\n", $"{(await _to.RunAsync(["restore", File, .. scope])).Error}");
        await RefusedAsync(ExitCode.NotFound, "No restore is unfinished", ["restore", "--abandon"]);

        async Task RefusedAsync(int code, string reason, string[] command)
        {
            var terminal = _to.Terminal();
            Assert.Equal(code, await terminal.RunAsync([.. command, .. scope]));
            Assert.Contains(reason, $"{terminal.Error}");
        }
    }

    [Fact]
    public async Task An_application_that_has_only_its_membership_is_blocked_like_an_empty_one()
    {
        string[] scope = ["--application", "shop"];
        await SaveAsync(scope);
        await _to.RunAsync(["set", $"{Applications.Transient}members", "1", .. scope]);
        await InterruptAsync(scope);
        Assert.NotNull(_to.Store.Restores.Known.Blocking("shop"));
    }

    [Fact]
    public async Task A_restore_that_is_abandoned_while_it_runs_does_not_finish()
    {
        await SaveAsync([]);
        _to.Fault = async context =>
        {
            if (IsPart(context)) await _to.RunAsync("restore", "--abandon");
            return false;
        };
        var terminal = _to.Terminal();
        Assert.Equal(ExitCode.ConditionFailed, await terminal.RunAsync("restore", File));
        Assert.Contains("This restore was abandoned", $"{terminal.Error}");
        Assert.Empty(_to.Store.Restores.Known.DataIds);
        Assert.Empty(await _to.ListAsync());
    }

    [Theory, InlineData(0, 4), InlineData(1, 4), InlineData(3, 4), InlineData(10, 11)]
    public async Task An_import_keeps_the_entries_of_a_sequence_and_only_moves_it_forward(int pushed, int next)
    {
        await SaveAsync([]);
        await _from.RunAsync("export", _from.PathOf("lines"));
        for (var i = 0; i < pushed; i++) await _to.RunAsync("push", "Q/", "mine");
        var terminal = _to.Terminal();
        Assert.Equal(pushed == 0 ? 0 : 3, await terminal.RunAsync("import", _from.PathOf("lines")));
        Assert.Equal(pushed > 0, $"{terminal.Error}".Contains($"another entry at this position: '{At(1)}'"));
        for (var i = 1; i < next; i++)
            Assert.Equal($"{At(i)}\n{(i <= pushed ? "mine" : "saved")}", await PrintedAsync(["take", "Q/"]));
        Assert.Equal(At(next), await PrintedAsync(["push", "Q/", "x"]));
    }

    [Fact]
    public async Task An_import_accepts_equal_entries_and_replaces_keys_that_only_look_like_entries()
    {
        await SaveAsync([]);
        var card = SequenceKeys.KeyAt("sim/", 89);
        await _from.RunAsync("set", card, "saved");
        await _from.RunAsync("export", _from.PathOf("lines"));
        await _from.RunAsync("set", card, "changed");
        Assert.Equal("Imported 5 of 5 lines.\n", $"{(await _from.RunAsync("import", _from.PathOf("lines"))).Error}");
        Assert.Equal("saved", $"{(await _from.RunAsync("get", card)).Out}");
    }

    /// <summary>The key of an entry in a sequence whose entries sort before its head.</summary>
    private static string At(long position) => SequenceKeys.KeyAt("Q/", position);

    private async Task SaveAsync(string[] scope)
    {
        for (var i = 0; i < 3; i++) await _from.RunAsync(["push", "Q/", "saved", .. scope]);
        await _from.RunAsync("backup", File);
    }

    private static bool IsPart(HttpContext context) =>
        context.Request.Path.Value!.EndsWith("/_/restore", StringComparison.Ordinal);

    /// <summary>The entries are restored, but the response never arrives.</summary>
    private async Task InterruptAsync(string[] scope)
    {
        var terminal = _to.Terminal();
        _to.Fault = context =>
        {
            if (IsPart(context))
                context.Response.OnStarting(() =>
                {
                    terminal.Interrupts.Raise();
                    return Replies.Abort(context);
                });
            return Task.FromResult(false);
        };
        Assert.Equal(ExitCode.Interrupted, await terminal.RunAsync(["restore", File, .. scope]));
        _to.Fault = _ => Task.FromResult(false);
    }

    private async Task<string> PrintedAsync(string[] arguments)
    {
        var run = await _to.RunAsync(arguments);
        return $"{run.Out}{System.Text.Encoding.UTF8.GetString(run.Bytes)}".Trim();
    }
}
