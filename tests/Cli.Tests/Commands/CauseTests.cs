using OrleansKv.Cli.Tests.Support;

namespace OrleansKv.Cli.Tests.Commands;

/// <summary>When a command does not do what its user expects, the answer names the cause.</summary>
public sealed class CauseTests : IAsyncLifetime
{
    private ApiCluster _cluster = null!;

    public async Task InitializeAsync() => _cluster = await ApiCluster.StartAsync();

    public async Task DisposeAsync() => await _cluster.DisposeAsync();

    [Theory]
    [InlineData("--key cart", "in the application shop (use --application shop)")]
    [InlineData("--prefix ca", "in the Redis database 3 (use --application redis.db3)")]
    [InlineData("--key plain --application shop", "among the ordinary keys (omit --application)")]
    [InlineData("--key cluster/a --application shop", "describe the silos")]
    [InlineData("--key other", "has no key 'other'.")]
    public async Task A_restore_says_where_the_backup_has_a_key(string options, string said)
    {
        await _cluster.RunAsync("set", "plain", "1");
        await _cluster.RunAsync("mset", "cart", "1", "cluster/a", "1", "--application", "shop");
        await _cluster.RunAsync("set", "cache", "1", "--application", "redis.db3");
        await _cluster.RunAsync("backup", _cluster.PathOf("backup"));
        Assert.Contains(said, await FailAsync(2, ["restore", _cluster.PathOf("backup"), .. options.Split(' ')]));
    }

    [Theory]
    [InlineData("--key", "s/old", 2), InlineData("--prefix", "s/o", 2), InlineData("--prefix", "s/", 0)]
    public async Task A_restore_of_only_expired_keys_fails_and_says_when_they_expired(
        string option, string name, int code)
    {
        await _cluster.SetAsync("s/old", Value.FromJson(1), 4_000_000_000_000);
        await _cluster.SetAsync("s/new", Value.FromJson(1));
        await _cluster.RunAsync("backup", _cluster.PathOf("backup"));
        var terminal = _cluster.Terminal();
        _cluster.Clock.Offset = TimeSpan.FromDays(100 * 365);
        Assert.Equal(code, await terminal.RunAsync("restore", _cluster.PathOf("backup"), option, name));
        Assert.Equal(code != 0, $"{terminal.Error}".Contains("expired at 2096-10-02 07:06:40Z"));
    }

    [Fact]
    public async Task A_dry_run_of_an_import_shows_each_entry_as_JSON()
    {
        var terminal = _cluster.Terminal("key,value,contentType,expiresAt\na,1,application/json,2100-01-01T00:00Z\n");
        Assert.Equal(0, await terminal.RunAsync("import", "-", "--format", "csv", "--dry-run", "--json"));
        Assert.StartsWith(
            """{"key":"a","value":1,"expiresAt":"2100-01-01T00:00:00Z"}""" + "\n{\"lines\":1,", $"{terminal.Out}");
    }

    [Theory]
    [InlineData("old", ",\"revision\":1}"), InlineData("new", "\"}")]
    public async Task A_failed_bound_reports_the_committed_revision_and_not_that_of_its_transaction(
        string key, string end)
    {
        await _cluster.RunAsync("incr", "old");
        var said = await FailAsync(3, ["txn", "--json", $$"""
            {"then": [{"op": "increment", "key": "{{key}}"}, {"op": "delete", "key": "{{key}}", "ifMatch": "atMost:0"}]}
            """]);
        Assert.EndsWith(end, said.TrimEnd());
        Assert.DoesNotContain("revision 2", said);
    }

    [Theory]
    [InlineData("mail-2-eu", "mail-2", true), InlineData("q10/", "q1", true)]
    [InlineData("mail-2-eu", "mail-2*", false), InlineData("mail-2-eu", "mail-2-eu", false)]
    [InlineData("jobs/", "jobs", false), InlineData("jobs/high/", "jobs/", false), InlineData("q/", "q/000", false)]
    public async Task A_take_is_refused_if_its_prefix_ends_in_the_middle_of_a_name(
        string queue, string prefix, bool isRefused)
    {
        await _cluster.RunAsync("set", SequenceKeys.KeyAt(queue, 1), "job");
        var said = await FailAsync(isRefused ? 1 : 0, ["take", prefix]);
        Assert.Equal((isRefused, isRefused), (said.Contains("in the middle of a name"), _cluster.Entries.Count == 1));
    }

    [Theory]
    [InlineData("set k v", "\"paid\"", "quotes are compared too: write --if-value '\"paid\"'.")]
    [InlineData("getdel k", "\"paid\"", "quotes are compared too")]
    [InlineData("del k", "paid\n", "ends with a line break")]
    [InlineData("set k v", "\"open\"", null)]
    public async Task A_condition_on_the_value_names_a_difference_that_is_easy_to_miss(
        string words, string stored, string? hint)
    {
        await _cluster.RunAsync("set", "k", stored);
        var said = await FailAsync(3, [.. words.Split(' '), "--if-value", "paid"]);
        if (hint is null) Assert.DoesNotContain("compared too", said);
        else Assert.Contains(hint, said);
    }

    private async Task<string> FailAsync(int code, string[] arguments)
    {
        var terminal = _cluster.Terminal();
        Assert.Equal(code, await terminal.RunAsync(arguments));
        return $"{terminal.Error}";
    }
}
