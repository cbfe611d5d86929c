using Microsoft.AspNetCore.Http;
using OrleansKv.Cli.Backups;
using OrleansKv.Cli.Bulk;
using OrleansKv.Cli.Tests.Support;

namespace OrleansKv.Cli.Tests;

/// <summary>A restore or an import loses nothing that clients write, and moves no sequence backward.</summary>
public sealed class RestoresBesideClients : IAsyncLifetime
{
    private StoreCluster _from = null!, _to = null!;

    public static TheoryData<string[]> Scopes => new([], ["--application", "shop"]);

    private string File => _from.PathOf("backup");

    public async Task InitializeAsync() =>
        (_from, _to) = (await StoreCluster.StartAsync(), await StoreCluster.StartAsync());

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
    public async Task Older_nodes_are_never_cleared_and_take_a_whole_backup_only_of_their_own_cluster()
    {
        await SaveAsync([]);
        await _from.RunAsync("clear", "--yes");
        _from.Fault = _to.Fault = async context =>
        {
            if (context.Request.Path != "/_/floor") return false;
            await FakeApi.ProblemAsync(context, 404, "There is no such endpoint.");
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

    [Fact]
    public async Task A_restore_that_an_older_kv_began_is_resumed_in_its_order()
    {
        await SaveAsync([]);
        using (var reader = await BackupInput.OpenAsync(_to.Terminal().Terminal, File, "restore", default))
            new RestoreProgress(Convert.ToHexString(reader.Header.Digest.Span), _to.ClusterId, 0, new(2, 2, 0, 0))
                .Save(File);
        await _to.RunAsync("restore", File);
        Assert.Equal([At(3), "_sequences/Q/"], (await _to.ListAsync()).Select(listed => listed.Key.Text));
    }

    [Theory, InlineData(0, 4), InlineData(1, 4), InlineData(3, 4), InlineData(10, 11)]
    public async Task An_import_only_moves_a_sequence_forward(int pushed, int next)
    {
        await SaveAsync([]);
        await _from.RunAsync("export", _from.PathOf("lines"));
        for (var i = 0; i < pushed; i++) await _to.RunAsync("push", "Q/", "x");
        await _to.RunAsync("import", _from.PathOf("lines"));
        for (var i = 1; i < next; i++) await _to.RunAsync("take", "Q/");
        Assert.Equal(At(next), await PrintedAsync(["push", "Q/", "x"]));
    }

    /// <summary>These entries sort before their head.</summary>
    private static string At(long position) => SequenceKeys.KeyAt("Q/", position);

    private async Task SaveAsync(string[] scope)
    {
        for (var i = 0; i < 3; i++) await _from.RunAsync(["push", "Q/", "saved", .. scope]);
        await _from.RunAsync("backup", File);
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
