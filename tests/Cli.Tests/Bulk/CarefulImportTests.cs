using System.Text;
using OrleansKv.Cli.Bulk;
using OrleansKv.Cli.Tests.Support;

namespace OrleansKv.Cli.Tests.Bulk;

/// <summary>An import into a store that is in use: docs/cli.md, Import and export.</summary>
public sealed class CarefulImportTests : IAsyncLifetime
{
    private ApiCluster _cluster = null!;

    public async Task InitializeAsync()
    {
        _cluster = await ApiCluster.StartAsync();
        await _cluster.RunAsync("set", "a", "old");
    }

    public async Task DisposeAsync() => await _cluster.DisposeAsync();

    [Theory]
    [InlineData("""{"key":"k","value":"aGVsbG8gd29ybGQ="}""", true)]
    [InlineData("""{"key":"app/","value":null}{"key":"k","value":"Zm9v"}""", true)]
    [InlineData("""{"key":"k","value":"aGVsbG8gd29ybGQ=","flags":0}""", false)]
    [InlineData("""{"key":"k","value":"aGVsbG8gd29ybGQ=","contentType":"text/plain"}""", false)]
    [InlineData("""{"key":"k","value":"true"}{"key":"empty","value":""}""", false)]
    public async Task A_value_that_may_be_base64_from_Consul_gets_a_warning(string file, bool warns)
    {
        var terminal = new FakeTerminal { Input = file };
        Assert.Equal(ExitCode.Ok, await terminal.RunAsync("import", "-", "--dry-run"));
        Assert.Equal(warns, $"{terminal.Error}".Contains("looks like base64", StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_line_that_is_sent_alone_keeps_its_time_of_expiry()
    {
        await using var cluster = await ApiCluster.StartAsync();
        cluster.Fault = context =>
        {
            if (context.Request.Path != "/_/batch") return Task.FromResult(false);
            context.Response.StatusCode = 413;
            return Task.FromResult(true);
        };
        var terminal = cluster.Terminal("""{"key":"k","value":1,"expiresAt":"2090-01-31T12:00:00Z"}""");
        Assert.Equal(ExitCode.Ok, await terminal.RunAsync("import", "-"));
        Assert.Contains("2090-01-31T12:00:00", $"{(await cluster.RunAsync("get", "k", "--json")).Out}");
    }

    [Theory]
    [InlineData("", "old")]
    [InlineData(",\"value\":\"MQ==\"", "")]
    public async Task Only_a_dump_of_etcd_that_has_values_empties_a_key(string ofB, string expected)
    {
        await ImportAsync(
            $$"""{"kvs":[{"key":"YQ==","mod_revision":2},{"key":"Yg==","mod_revision":3{{ofB}}}]}""", "--accept-loss");
        Assert.Equal(expected, await GetAsync("a"));
    }

    [Theory]
    [InlineData("env", "a=new\nb=1\n")]
    [InlineData("csv", "key,value,expiresAt\na,new,2100-01-01T00:00Z\nb,1,\n")] // sent as a batch
    public async Task If_absent_keeps_and_counts_the_keys_that_exist(string format, string text)
    {
        Assert.EndsWith(
            "1 of 2 lines.\n1 key existed and was kept.\n", await ImportAsync(text, "--if-absent", "--format", format));
        Assert.Equal(("old", "1"), (await GetAsync("a"), await GetAsync("b")));
    }

    [Theory]
    [InlineData("", "new", "like the others of Consul: 'a'")]
    [InlineData("""{"key":"ours","value":1}""", "\"bmV3\"", "up to line 2 have no \"flags\" and were not decoded")]
    public async Task A_line_without_flags_before_one_of_Consul_is_decoded_or_reported(
        string between, string value, string said)
    {
        Assert.Contains(said, await ImportAsync($$"""
            {"key":"a","value":"bmV3"}
            {{between}}
            {"Key":"b","Flags":0,"Value":"MQ=="}
            """));
        Assert.Equal(value, await GetAsync("a"));
    }

    [Fact]
    public async Task A_dry_run_shows_the_entries_and_changes_neither_keys_nor_files()
    {
        var (file, changes) = (_cluster.PathOf("in.csv"), _cluster.Changes);
        await File.WriteAllTextAsync(file, "key,value,expires_at\na,new,2100-01-01T00:00Z\nb,1,soon\n");
        string[] others = [file + ".kv-progress", file + ".kv-failed"];
        foreach (var other in others) await File.WriteAllTextAsync(other, "earlier");
        var terminal = _cluster.Terminal();
        Assert.Equal(1, await terminal.RunAsync("import", file, "--dry-run"));
        Assert.Equal("a = new  (expires 2100-01-01 00:00:00Z)\n", $"{terminal.Out}");
        Assert.Contains("Read 1 of 2 lines; nothing was stored.", $"{terminal.Error}");
        Assert.Equal(changes, _cluster.Changes);
        Assert.All(others, other => Assert.Equal("earlier", File.ReadAllText(other)));
    }

    [Fact]
    public async Task A_resumed_import_stores_again_exactly_the_lines_that_the_store_no_longer_has()
    {
        var file = _cluster.PathOf("in.env");
        await File.WriteAllTextAsync(file, "a=new\nsame=1\nbad\ngone=1\ntwice=1\ntwice=2\nlater=1\n");
        await _cluster.RunAsync("mset", "same", "1", "twice", "1");
        (Checkpoint.Start(file, new(_cluster.ClusterId, 0)) with { Done = new(6, 5, 0) }).Save(file);
        var terminal = _cluster.Terminal();
        Assert.Equal(ExitCode.Usage, await terminal.RunAsync("import", file));
        Assert.Contains("Imported 6 of 7 lines.\n3 lines of the interrupted run no longer", $"{terminal.Error}");
        Assert.Equal(
            ["a=new@2", "gone=1@1", "later=1@1", "same=1@1", "twice=2@2"],
            (await _cluster.ListAsync()).Select(k => $"{k.Key}={Print.Value(k.Entry.Value)}@{k.Entry.Revision}"));
        Assert.Single(File.ReadLines(file + ".kv-failed"));
    }

    [Fact]
    public async Task A_warning_is_printed_before_its_key_is_written()
    {
        var (terminal, saidBefore) = (_cluster.Terminal("a=\"C:\\new\""), "");
        _cluster.Fault = _ =>
        {
            saidBefore = $"{terminal.Error}";
            return Task.FromResult(false);
        };
        Assert.Equal(0, await terminal.RunAsync("import", "-", "--format", "env", "--accept-loss"));
        Assert.Contains("use single quotes: 'a'.", saidBefore);
        Assert.Equal("C:\new", await GetAsync("a"));
    }

    [Fact]
    public async Task Usual_escapes_and_comments_get_no_warning() => Assert.Equal(
        "Reading it as a .env file.\nImported 4 of 4 lines.\n",
        await ImportAsync("a=\"one\\r\\ntwo\"\nb=\"C:\\\\new\"\nc=C:\\new\\ # why\nd=\"C:\\Apps\"", "--format=env"));

    [Fact]
    public async Task The_first_reasons_of_rejected_lines_are_printed()
    {
        await File.WriteAllTextAsync(_cluster.PathOf("in.env"), "a='1\nb=2\n");
        var terminal = _cluster.Terminal();
        Assert.Equal(1, await terminal.RunAsync("import", _cluster.PathOf("in.env")));
        Assert.Contains("Line 1 ('a') was rejected: the quote is never closed", $"{terminal.Error}");
        Assert.Contains("Line 2 ('b') was rejected: the line is inside", $"{terminal.Error}");
    }

    private async Task<string> ImportAsync(string text, params string[] options)
    {
        var terminal = _cluster.Terminal(text);
        Assert.Equal(0, await terminal.RunAsync(["import", "-", .. options]));
        return $"{terminal.Error}";
    }

    private async Task<string> GetAsync(string key) =>
        Encoding.UTF8.GetString((await _cluster.RunAsync("get", key, "--raw")).Bytes);
}
