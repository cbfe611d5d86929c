using Microsoft.AspNetCore.Http;
using OrleansKv.Cli.Tests.Support;

namespace OrleansKv.Cli.Tests.Backups;

/// <summary>A restore or an import loses nothing that clients write, and moves no sequence backward.</summary>
public sealed class RestoresBesideClients : IAsyncLifetime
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

    [Theory, MemberData(nameof(Scopes))]
    public async Task What_is_written_after_the_check_for_keys_is_kept(string[] scope)
    {
        await SaveAsync(scope);
        var written = 0;
        _to.Fault = async context =>
        {
            if (context.Request.Method == "POST") await _to.SetAsync($"mine/{++written}", Value.FromJson(1));
            return false;
        };
        await _to.RunAsync(["restore", File, .. scope]);
        Assert.Equal(("3", 3), (await PrintedAsync(["keys", "mine/", "--count"]), written));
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
    public async Task A_node_that_the_floor_did_not_reach_is_named_once()
    {
        await SaveAsync([]);
        _to.Fault = async context =>
        {
            if (context.Request.Path != "/_/floor") return false;
            var cursor = context.Request.Query["cursor"] == "" ? "\"k\"" : "null";
            await context.Response.WriteAsync($$"""{"cursor":{{cursor}},"unreached":["C"]}""");
            return true;
        };
        var terminal = _to.Terminal();
        Assert.Equal(ExitCode.Ok, await terminal.RunAsync("restore", File));
        Assert.Single($"{terminal.Error}".Split('\n'), line => line.Contains("floor did not reach node C"));
    }

    [Fact]
    public async Task Older_nodes_are_never_cleared_and_take_a_whole_backup_only_of_their_own_cluster()
    {
        await SaveAsync([]);
        await _from.RunAsync("clear", "--yes");
        _from.Fault = _to.Fault = async context =>
        {
            if (context.Request.Path != "/_/floor") return false;
            await Replies.ProblemAsync(context, 404, "There is no such endpoint.");
            return true;
        };
        var terminal = _to.Terminal();
        Assert.Equal(ExitCode.Usage, await terminal.RunAsync("restore", File));
        Assert.Contains("Upgrade the nodes", $"{terminal.Error}");
        Assert.Equal((0, 0), (_to.Store.Epoch, (await _to.ListAsync()).Count));
        await _from.RunAsync("restore", File);
        Assert.Equal((1, 4), (_from.Store.Epoch, (await _from.ListAsync()).Count));
    }

    [Theory, MemberData(nameof(Scopes))]
    public async Task A_push_during_a_restore_comes_after_the_saved_entries(string[] scope)
    {
        await SaveAsync(scope);
        PushBeforePart(2, scope);
        await _to.RunAsync(["restore", File, .. scope]);
        foreach (var (i, value) in "saved saved saved new".Split(' ').Index())
            Assert.Equal(value, await PrintedAsync(["get", At(i + 1), .. scope]));
    }

    [Theory, MemberData(nameof(Scopes))]
    public async Task A_push_before_the_head_is_kept_and_reported_and_no_saved_position_follows_it(string[] scope)
    {
        await SaveAsync(scope);
        PushBeforePart(1, scope);
        Assert.Equal(ExitCode.ConditionFailed, await _to.Terminal().RunAsync(["restore", File, .. scope]));
        Assert.Equal("new", await PrintedAsync(["get", At(1), .. scope]));
        for (var i = 0; i < 3; i++) await _to.RunAsync(["take", "Q/", .. scope]);
        Assert.Equal(At(4), await PrintedAsync(["push", "Q/", "x", .. scope]));
    }

    [Theory, MemberData(nameof(Scopes))]
    public async Task A_resumed_restore_brings_back_what_was_deleted_since_the_interruption(string[] scope)
    {
        await SaveAsync(scope);
        await InterruptAsync(scope);
        foreach (var prefix in new[] { "Q/", "_sequences/" })
            await _to.RunAsync(["del", "--prefix", prefix, "-y", .. scope]);
        var said = $"{(await _to.RunAsync(["restore", File, .. scope])).Error}";
        Assert.Contains("Restored 4 of 4 keys.\n1 of them had been deleted", said);
        Assert.Equal("4", await PrintedAsync(["keys", "--count", .. scope]));
    }

    [Theory, MemberData(nameof(Scopes))]
    public async Task A_resumed_restore_counts_its_own_keys_and_later_pushes_as_no_conflict(string[] scope)
    {
        await SaveAsync(scope);
        await InterruptAsync(scope);
        await _to.RunAsync(["push", "Q/", "new", .. scope]);
        Assert.EndsWith("Restored 4 of 4 keys.\n", $"{(await _to.RunAsync(["restore", File, .. scope])).Error}");
    }

    [Theory, MemberData(nameof(Scopes))]
    public async Task A_resumed_restore_reports_entries_that_were_replaced_since_the_interruption(string[] scope)
    {
        await SaveAsync(scope);
        await InterruptAsync(scope);
        await _to.RunAsync(["set", At(2), "mine", .. scope]);
        var terminal = _to.Terminal();
        Assert.Equal(ExitCode.ConditionFailed, await terminal.RunAsync(["restore", File, .. scope]));
        Assert.Contains("Restored 3 of 4 keys.", $"{terminal.Error}");
        Assert.Equal("mine", await PrintedAsync(["get", At(2), .. scope]));
    }

    [Fact]
    public async Task A_resumed_restore_fills_an_application_that_was_cleared_since_it_was_left_out()
    {
        await _from.RunAsync("set", "k", "saved", "--application", "shop");
        await SaveAsync([]);
        await _to.RunAsync("set", "k", "old", "--application", "shop");
        await InterruptAsync([]);
        await _to.RunAsync("clear", "--yes", "--application", "shop");
        await _to.RunAsync("restore", File);
        Assert.Equal("saved", await PrintedAsync(["get", "k", "--application", "shop"]));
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
        Assert.Equal("saved\n", $"{(await _from.RunAsync("get", card)).Out}");
    }

    /// <summary>The key of an entry in a sequence whose entries sort before its head.</summary>
    private static string At(long position) => SequenceKeys.KeyAt("Q/", position);

    private async Task SaveAsync(string[] scope)
    {
        for (var i = 0; i < 3; i++) await _from.RunAsync(["push", "Q/", "saved", .. scope]);
        await _from.RunAsync("backup", File);
    }

    /// <summary>
    /// The sequence's head is restored and acknowledged. The entries are restored too, but that response never arrives.
    /// </summary>
    private async Task InterruptAsync(string[] scope)
    {
        var (terminal, parts) = (_to.Terminal(), 0);
        _to.Fault = context =>
        {
            if (context.Request.Path.Value!.EndsWith("/_/restore", StringComparison.Ordinal) && ++parts == 2)
                context.Response.OnStarting(() =>
                {
                    terminal.Interrupts.Raise();
                    return Replies.Abort(context);
                });
            return Task.FromResult(false);
        };
        Assert.Equal(ExitCode.Interrupted, await terminal.RunAsync(["restore", File, .. scope]));
    }

    private void PushBeforePart(int number, string[] scope) => _to.Fault = async context =>
    {
        if (context.Request.Path.Value!.EndsWith("/_/restore", StringComparison.Ordinal) && --number == 0)
            await _to.RunAsync(["push", "Q/", "new", .. scope]);
        return false;
    };

    private async Task<string> PrintedAsync(string[] arguments)
    {
        var run = await _to.RunAsync(arguments);
        return $"{run.Out}{System.Text.Encoding.UTF8.GetString(run.Bytes)}".Trim();
    }
}
