using System.Text.Json;
using System.Text.RegularExpressions;

namespace OrleansKv.Engine.Tests.FrontEnds;

/// <summary>The commands of docs/history.md against a real replica.</summary>
[Collection(nameof(FrontEndNode))]
public sealed class HistoryCommandTests(FrontEndNode node) : IAsyncLifetime
{
    private readonly TempFolder _folder = new();

    public Task InitializeAsync() => OkAsync("history keep h/ --count 4");

    public Task DisposeAsync()
    {
        _folder.Dispose();
        return Task.CompletedTask;
    }

    [Fact]
    public async Task A_revert_undoes_a_write_a_delete_and_a_creation()
    {
        await OkAsync("""set h/undo {"a":1} --type application/json --ttl 3600""");
        var first = await OkAsync("get h/undo --json");
        await OkAsync("set h/undo wrong");
        await OkAsync("set h/undo wrong");
        Assert.StartsWith("would be replaced", await OkAsync("revert h/undo --dry-run"));
        Assert.StartsWith("replaced as at revision", await OkAsync("revert h/undo"));
        await OkAsync("del h/undo");
        Assert.StartsWith("created as at revision", await OkAsync("revert h/undo"));
        Assert.Equal(WithoutRevision(first), WithoutRevision(await OkAsync("get h/undo --json")));

        await OkAsync("set h/new x");
        Assert.Equal("deleted as before it was created", await OkAsync("revert h/new"));
        await FailsAsync("get h/new", 2, "No such key");

        static string WithoutRevision(string json) => Regex.Replace(json, "\"revision\":\\d+", "");
    }

    [Fact]
    public async Task Revisions_are_listed_read_compared_and_written_again_once()
    {
        for (var i = 1; i <= 6; i++) await OkAsync($$"""set h/list {"a":1,"b":{{i}}} --type application/json""");
        var kept = await HistoryAsync("h/list");
        Assert.Equal([6, 5, 4, 3, 2], kept.Select(one => one.GetProperty("value").GetProperty("b").GetInt32()));
        Assert.Equal("count", kept[^1].GetProperty("cut").GetString());
        var newest = kept[0].GetProperty("revision").GetInt64();
        var oldest = kept[^1].GetProperty("revision").GetInt64();
        Assert.Matches($$"""^ *{{newest}}  \S+Z  put     {"a":1,"b":6}\n""", await OkAsync("history h/list"));
        Assert.Equal("""{"a":1,"b":2}""", await OkAsync($"get h/list --revision {oldest}"));
        Assert.EndsWith(" {\n   \"a\": 1,\n-  \"b\": 5\n+  \"b\": 6\n }", await OkAsync("history diff h/list"));
        await FailsAsync($"get h/list --revision {oldest - 1}", 2, $"the oldest is {oldest}");
        await FailsAsync($"revert h/list --to {oldest - 1}", 2, $"the oldest is {oldest}");
        Assert.StartsWith("replaced", await OkAsync($"revert h/list --to {newest - 1}"));
        Assert.StartsWith("unchanged", await OkAsync($"revert h/list --to {newest - 1}"));
    }

    [Fact]
    public async Task A_value_that_has_expired_or_was_never_kept_does_not_come_back()
    {
        await OkAsync("set h/brief x --ttl 0.05");
        await Poll.UntilAsync("it expires", async () => (await RunAsync("get h/brief")).Code == 2);
        await FailsAsync("revert h/brief", 3, "expired at");
        foreach (var value in new[] { "1", "2" })
        {
            await OkAsync($"set plain {value}");
            await FailsAsync("revert plain", 2, "no history policy");
            Assert.Equal(value, await OkAsync("get plain"));
        }
    }

    [Fact]
    public async Task A_prefix_goes_back_to_a_time_and_names_the_keys_that_cannot()
    {
        await OkAsync("mset h/p/busy 0 h/p/changed old h/p/deleted old h/p/untouched old");
        var last = DateTimeOffset.UtcNow.AddMilliseconds(20);
        await Poll.UntilAsync("the clock moves on", () => DateTimeOffset.UtcNow > last);
        await OkAsync("set h/p/added new");
        var time = (await HistoryAsync("h/p/added"))[0].GetProperty("time").GetString();
        await OkAsync("set h/p/changed new");
        await OkAsync("del h/p/deleted");
        for (var i = 0; i < 5; i++) await OkAsync("incr h/p/busy");

        const string Plan =
            "^deleted  h/p/added\nunknown  h/p/busy: .*count.*\nreplaced h/p/changed\ncreated  h/p/deleted$";
        var command = $"revert --prefix h/p/ --before {time}";
        Assert.Matches(Plan, await OkAsync($"{command} --dry-run"));
        Assert.Equal("new", await OkAsync("get h/p/changed"));
        Assert.Matches(Plan, await FailsAsync(command, 3, "1 key could not be reverted"));
        Assert.Equal("h/p/busy\nh/p/changed\nh/p/deleted\nh/p/untouched", await OkAsync("keys h/p/"));
        Assert.Equal(["old", "old"], [await OkAsync("get h/p/changed"), await OkAsync("get h/p/deleted")]);
        Assert.StartsWith("unknown  h/p/busy", await FailsAsync(command, 3, "4 same, 1 unknown"));
    }

    [Fact]
    public async Task A_prefix_revert_fails_if_deleted_keys_may_have_left_no_history()
    {
        await OkAsync("history keep r/kept/ --count 3");
        await OkAsync("mset r/kept/a old r/b old");
        var last = DateTimeOffset.UtcNow.AddMilliseconds(20);
        await Poll.UntilAsync("the clock moves on", () => DateTimeOffset.UtcNow > last);
        await OkAsync("set r/kept/a new");
        await OkAsync("del r/b");
        var time = (await HistoryAsync("r/kept/a"))[0].GetProperty("time").GetString();
        foreach (var options in new[] { "r/ --dry-run", "r/", "r/b" })
            await FailsAsync($"revert --before {time} --prefix {options}", 3, "may have been missed");
        Assert.Equal("old", await OkAsync("get r/kept/a"));
    }

    [Fact]
    public async Task A_revert_neither_takes_a_lock_away_nor_gives_it_back()
    {
        const string Own = "--application locking", Holder = "locks/job/holder";
        await OkAsync($"history keep * --count 3 {Own}");
        await OkAsync($$"""set {{Holder}} {"value":"me","id":"1"} --ttl 3600 {{Own}}""");
        var time = JsonElement.Parse(await OkAsync($"history {Holder} --json {Own}")).GetProperty("time");
        foreach (var prefix in new[] { "*", "locks/" })
            Assert.StartsWith(
                "refused", await FailsAsync($"revert --prefix {prefix} --before {time} {Own}", 3, "1 refused"));
        Assert.Contains("me", await OkAsync($"get {Holder} {Own}"));

        await OkAsync($"del {Holder} {Own}");
        await FailsAsync($"revert {Holder} {Own}", 1, "belongs to a lock");
    }

    [Fact]
    public async Task A_revert_does_not_overwrite_a_write_that_it_has_not_seen()
    {
        await OkAsync("set h/race 1");
        await OkAsync("set h/race 2");
        node.Store.BeforeNextChange = () => OkAsync("set h/race 3");
        await FailsAsync("revert h/race", 3, "was changed");
        Assert.Equal("3", await OkAsync("get h/race"));
    }

    [Fact]
    public async Task Histories_are_measured_and_removed_by_a_purge_or_the_end_of_their_policy()
    {
        await OkAsync("history keep gone/ --count 2 --age 30d");
        Assert.Contains("gone/* keeps 2 earlier revisions for 30d", await OkAsync("history policies"));
        foreach (var value in new[] { "secret", "x" })
            await OkAsync($"mset gone/a {value} gone/b {value} gone/c {value}");
        await OkAsync("del gone/b");
        Assert.Contains("History", await OkAsync("du gone/"));
        Assert.Equal("purged", await OkAsync("history purge gone/a"));
        await FailsAsync("history purge gone/misspelled", 2, "No such key");
        Assert.Equal("purged the history of 2 keys", await OkAsync("history purge --prefix gone/ --yes"));
        Assert.DoesNotContain("secret", (await RunAsync("history gone/b")).Out + await OkAsync("history gone/c"));

        await OkAsync("set gone/a y");
        await OkAsync("history end gone/ --yes");
        Assert.Single(await HistoryAsync("gone/a"));
        await FailsAsync("history end gone/ --yes", 2, "No history policy");
    }

    [Fact]
    public async Task A_restore_brings_back_policies_and_the_histories_of_present_and_deleted_keys()
    {
        const string Saved = "--application saved", Copy = "--application copy";
        await OkAsync($"history keep * --count 3 {Saved}");
        foreach (var value in new[] { 1, 2 }) await OkAsync($"mset deleted {value} present {value} {Saved}");
        await OkAsync($"del deleted {Saved}");
        await OkAsync($"backup {_folder["backup"]}");

        await OkAsync($"restore {_folder["backup"]} {Saved} --as copy");
        Assert.Equal("* in the application copy keeps 3 earlier revisions", await OkAsync($"history policies {Copy}"));
        Assert.Equal("present", await OkAsync($"keys {Copy}"));
        foreach (var (key, value) in new[] { ("present", "1"), ("deleted", "2") })
        {
            await OkAsync($"revert {key} {Copy}");
            Assert.Equal(value, await OkAsync($"get {key} {Copy}"));
        }
        await FailsAsync($"restore {_folder["backup"]} {Saved} --key deleted", 2, "has no key");
    }

    [Theory, InlineData("kv", 7), InlineData("Redis", 8)]
    public async Task A_clear_of_an_application_drops_the_histories_that_a_purge_only_names(
        string frontEnd, int database)
    {
        var name = $"redis.db{database}";
        var own = $"--application {name}";
        await OkAsync($"history keep * --count 3 {own}");
        await OkAsync($"set deleted secret {own}");
        await OkAsync($"del deleted {own}");
        await FailsAsync("du", 0, name);
        await FailsAsync("history purge --prefix * --yes", 0, name);

        await OkAsync($"set present secret {own}");
        await (frontEnd == "kv"
            ? OkAsync($"clear --yes {own}")
            : ((RedisFrontEnd)node.Open(frontEnd)).FlushAsync(database));
        foreach (var key in new[] { "deleted", "present" })
            Assert.DoesNotContain("secret", await OkAsync($"history {key} {own}"));
        Assert.DoesNotContain(name, (await RunAsync("history purge --prefix * --yes")).Error);
    }

    [Theory]
    [InlineData("s1/ --count 3"), InlineData("s2/ --count 9 --age 90d"), InlineData("s3/longer/ --count 3")]
    public async Task A_keep_that_shortens_a_history_asks_in_a_terminal_and_otherwise_needs_yes(string shorter)
    {
        Assert.Empty((await RunAsync($"history keep {shorter[..3]} --count 4")).Error);
        var (command, before) = ($"history keep {shorter}", await OkAsync("history policies"));
        Assert.Equal(1, (await ((CommandFrontEnd)node.Open("kv")).RunAsync(command.Split(' '), typed: "n\n")).Code);
        await FailsAsync(command, 1, "confirm it with --yes");
        Assert.Equal(before, await OkAsync("history policies"));
        await OkAsync($"{command} --yes");
        Assert.Empty((await RunAsync(command)).Error);
    }

    [Fact]
    public async Task An_import_leaves_a_key_with_a_history_alone_unless_its_value_type_or_expiry_would_change()
    {
        string[] keys = ["h/i/same", "h/i/dated", "h/i/value", "h/i/type", "h/i/expiry"];
        await File.WriteAllLinesAsync(_folder["in.jsonl"], keys.Select(key => key == "h/i/dated"
            ? $$"""{"key":"{{key}}","value":1,"expiresAt":"2099-01-01T00:00:00Z"}"""
            : $$"""{"key":"{{key}}","value":1}"""));
        await OkAsync($"import {_folder["in.jsonl"]}");
        await OkAsync("set h/i/value 2 --type application/json");
        await OkAsync("set h/i/type 1 --type text/plain");
        await OkAsync("touch h/i/expiry 3600");

        await FailsAsync($"import {_folder["in.jsonl"]}", 0, "Imported 5 of 5");
        Assert.Equal([1, 1, 3, 3, 3], (await Task.WhenAll(keys.Select(HistoryAsync))).Select(kept => kept.Length));
    }

    [Fact]
    public async Task A_binary_revision_is_noted_on_standard_error()
    {
        await File.WriteAllBytesAsync(_folder["bytes"], [0, 255]);
        await OkAsync($"set h/binary @{_folder["bytes"]}");
        await OkAsync("set h/binary 00ff");
        Assert.EndsWith("(2 bytes)", await FailsAsync("history h/binary", 0, "is binary, 2 bytes"));
        await FailsAsync("history diff h/binary", 0, "is binary, 2 bytes, shown in hexadecimal");
    }

    private async Task<JsonElement[]> HistoryAsync(string key) =>
        [.. (await OkAsync($"history {key} --json")).Split('\n').Select(line => JsonElement.Parse(line))];

    private Task<string> OkAsync(string command) => FailsAsync(command, 0, "");

    private async Task<string> FailsAsync(string command, int code, string message)
    {
        var run = await RunAsync(command);
        Assert.True(run.Code == code && run.Error.Contains(message, StringComparison.Ordinal), $"{command}: {run}");
        return run.Out;
    }

    private Task<(int Code, string Out, string Error)> RunAsync(string command) =>
        ((CommandFrontEnd)node.Open("kv")).RunAsync(command.Split(' '));
}
