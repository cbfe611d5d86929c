using OrleansKv.Cli.Tests.Support;
using Xunit.Abstractions;

namespace OrleansKv.Cli.Tests.Backups;

/// <summary>docs/backup.md, Some of the keys.</summary>
public sealed class PartialRestoreTests(ITestOutputHelper output) : IAsyncLifetime
{
    private ApiCluster _cluster = null!;

    private string File => _cluster.PathOf("backup");

    public async Task InitializeAsync()
    {
        _cluster = await ApiCluster.StartAsync();
        await ScriptAsync("MSET u/a old u/b old u/c old u/aa old v old\nPUSH Q/ 1\nPUSH Q/ 2");
        await _cluster.RunAsync("backup", File);
        await ScriptAsync("DEL u/a\nDEL u/aa\nDEL v\nMSET u/b new u/d new");
    }

    public async Task DisposeAsync() => await _cluster.DisposeAsync();

    [Theory]
    [InlineData("--key u/a", 0, "created  u/a\n", "u/a=old u/b=new")]
    [InlineData("--prefix u/", 3, "changed  u/b\ncreated  u/a\ncreated  u/aa\n", "u/a=old u/aa=old u/b=new")]
    [InlineData("--prefix u/b --replace", 0, "replaced u/b\n", "u/b=old")]
    [InlineData("--prefix u/* --replace --dry-run", 0, "missing  u/a\nmissing  u/aa\nchanged  u/b\n", "u/b=new")]
    [InlineData("--key u/d", 2, "", "u/b=new")]
    [InlineData("--prefix ", 1, "", "u/b=new")]
    [InlineData("--prefix u/ --key v", 1, "", "u/b=new")]
    [InlineData("--prefix u/ --abandon", 1, "", "u/b=new")]
    [InlineData("--replace", 1, "", "u/b=new")]
    public async Task Only_what_is_asked_for_comes_back(string options, int code, string printed, string keys)
    {
        Assert.Equal((code, printed), await RestoreAsync(options));
        Assert.Equal($"{keys} u/c=old u/d=new", await KeysAsync());
    }

    [Fact]
    public async Task Missing_keys_are_created_without_the_cost_of_receipts()
    {
        var receipts = new List<string?>();
        _cluster.Fault = context =>
        {
            if (context.Request.Path == "/_/batch") receipts.Add(context.Request.Headers["Idempotency-Receipt"]);
            return Task.FromResult(false);
        };
        await RestoreAsync("--prefix u/");
        Assert.Equal(["none"], receipts);
    }

    [Fact]
    public async Task A_line_that_is_sent_alone_after_its_batch_is_a_retry_with_an_age()
    {
        var ages = new List<string?>();
        _cluster.Fault = async context =>
        {
            if (context.Request.Method == "PUT") ages.Add(context.Request.Headers["Idempotency-Age"]);
            if (context.Request.Path != "/_/batch") return false;
            context.Response.ContentType = "application/json";
            await context.Response.Body.WriteAsync("""{"results":[{"status":504},{"status":504}]}"""u8.ToArray());
            return true;
        };
        await RestoreAsync("--prefix u/");
        Assert.Equal([true, true], ages.Select(age => age is not null));
        Assert.Equal("u/a=old u/aa=old u/b=new u/c=old u/d=new", await KeysAsync());
    }

    /// <summary>The first attempt may still arrive, and create the key after a client has deleted it.</summary>
    [Theory, InlineData(true), InlineData(false)]
    public async Task A_retry_that_finds_its_key_is_an_unknown_outcome_and_no_conflict(bool isResponseLost)
    {
        var batches = 0;
        _cluster.Fault = async context =>
        {
            if (context.Request.Path != "/_/batch" || Interlocked.Increment(ref batches) > 1) return false;
            await _cluster.SetAsync("u/aa", Value.FromJson(1));
            context.Response.ContentType = "application/json";
            if (isResponseLost) context.Abort();
            else await context.Response.Body.WriteAsync("""{"results":[{"status":504},{"status":504}]}"""u8.ToArray());
            return true;
        };
        Assert.Equal((ExitCode.Unknown, "changed  u/b\ncreated  u/a\n"), await RestoreAsync("--prefix u/"));
        Assert.StartsWith("u/a=old u/aa=1 ", await KeysAsync());
    }

    [Fact]
    public async Task An_empty_record_is_missing_only_if_the_backup_has_a_state()
    {
        var empty = new Value("{}"u8.ToArray(), StateHead.EmptyMediaType);
        await _cluster.SetAsync("u/empty", empty);
        await _cluster.SetAsync("u/placeholder", StateHead.Placeholder);
        await _cluster.RunAsync("backup", File, "--force");
        await _cluster.SetAsync("u/c", empty);
        Assert.Equal((0, "created  u/c\n"), await RestoreAsync("--prefix u/"));
    }

    [Fact]
    public async Task What_a_client_writes_after_the_comparison_is_kept()
    {
        _cluster.Fault = async context =>
        {
            if (context.Request.Method == "GET") return false;
            foreach (var key in new[] { "u/a", "u/b" }) await _cluster.SetAsync(key, Value.FromJson(1));
            return false;
        };
        Assert.Equal((3, "conflict u/a\ncreated  u/aa\nconflict u/b\n"), await RestoreAsync("--prefix u/ --replace"));
        Assert.StartsWith("u/a=1 u/aa=old u/b=1", await KeysAsync());
    }

    [Fact]
    public async Task Bytes_types_and_expiry_come_back_exactly_so_a_second_run_has_nothing_to_do()
    {
        Value[] values =
        [
            new("{\n \"a\": 1.0}"u8.ToArray(), Value.Json), new(new byte[] { 0, 255 }, "image/png"),
            new("<p>"u8.ToArray(), "text/html"), new(Array.Empty<byte>(), Value.PlainText),
            new("[\"a\"]"u8.ToArray(), "application/vnd.orleanskv.list+json"),
        ];
        foreach (var (i, value) in values.Index()) await _cluster.SetAsync($"x/{i}", value, 4_000_000_000_123);
        await _cluster.RunAsync("backup", File, "--force");
        var before = (await _cluster.RunAsync("export", "--prefix", "x/")).Bytes;
        await _cluster.RunAsync("clear", "--yes");
        await RestoreAsync("--prefix *");
        Assert.Equal(before, (await _cluster.RunAsync("export", "--prefix", "x/")).Bytes);
        Assert.Equal((0, ""), await RestoreAsync("--prefix *"));
    }

    [Theory]
    [InlineData(0, 10)]
    [InlineData(6, 300)]
    public async Task Many_keys_are_compared_by_listings_unless_others_lie_between(int between, int mostGets)
    {
        var saved = new Value("{ }"u8.ToArray(), Value.Json);
        for (var i = 0; i < 200; i++) await _cluster.SetAsync($"m/{i:d3}", saved, 4_000_000_000_123);
        await _cluster.RunAsync("backup", File, "--force");
        await ScriptAsync("DEL m/000\nDEL m/100\nDEL m/199\nSET m/150 new");
        for (var i = 0; i < 200 * between; i++) await _cluster.SetAsync($"m/{i / between:d3}.{i}", saved);
        var gets = 0;
        _cluster.Fault = context =>
        {
            if (context.Request.Method == "GET") Interlocked.Increment(ref gets);
            return Task.FromResult(false);
        };
        Assert.Equal(
            (0, "created  m/000\ncreated  m/100\nreplaced m/150\ncreated  m/199\n"),
            await RestoreAsync("--prefix m/ --replace"));
        Assert.InRange(gets, between, mostGets);
        Assert.Equal((0, ""), await RestoreAsync("--prefix m/"));
    }

    [Fact]
    public async Task Many_keys_are_written_at_all_servers_and_reported_in_their_order()
    {
        await using var cluster = await ApiCluster.StartAsync(count: 3);
        string[] keys = [.. Enumerable.Range(0, 1500).Select(i => $"m/{i:d4}")];
        foreach (var key in keys) await cluster.SetAsync(key, Value.FromJson(1));
        await cluster.RunAsync("backup", File, "--force");
        await cluster.RunAsync("clear", "--yes");
        var ports = new System.Collections.Concurrent.ConcurrentBag<int>();
        cluster.Fault = async context =>
        {
            if (context.Request.Path != "/_/batch") return false;
            ports.Add(context.Connection.LocalPort);
            await cluster.SetAsync("m/0500", Value.FromJson(2));
            return false;
        };
        var terminal = cluster.Terminal();
        Assert.Equal(3, await terminal.RunAsync("restore", File, "--prefix", "m/"));
        Assert.Equal(
            string.Concat(keys.Select(key => $"{(key == "m/0500" ? "conflict" : "created ")} {key}\n")),
            $"{terminal.Out}");
        Assert.Equal((3, keys.Length), (ports.Distinct().Count(), (await cluster.ListAsync()).Count));
    }

    [Fact]
    public async Task A_sequence_never_goes_back()
    {
        await ScriptAsync("PUSH Q/ 3");
        await RestoreAsync("--prefix * --replace");
        Assert.Contains(SequenceKeys.KeyAt("Q/", 4), await ScriptAsync("PUSH Q/ 4"));
    }

    [Fact]
    public async Task A_sequence_whose_head_was_lost_skips_the_positions_issued_after_the_backup()
    {
        await ScriptAsync("PUSH Q/ 3\nPUSH Q/ 4");
        await _cluster.RunAsync("clear", "--yes");
        await RestoreAsync("--prefix Q/");
        Assert.True(await _cluster.PushAsync("Q/") > 4);
    }

    [Theory]
    [InlineData("--prefix", "Q/"), InlineData("--key", "Q/00000000000000000001")]
    public async Task In_another_cluster_revisions_and_sequences_continue_at_the_time(string option, string value)
    {
        await using var other = await ApiCluster.StartAsync();
        var began = other.Microseconds;
        await other.RunAsync("restore", File, option, value);
        Assert.All(await other.ListAsync(), key => Assert.True(key.Entry.Revision > began));
        Assert.True(await other.PushAsync("Q/") > began);
        Assert.Empty(other.Store.Restores.Known.DataIds);
    }

    [Fact]
    public async Task An_application_gets_its_own_keys_but_no_state_of_an_unknown_format()
    {
        await _cluster.RunAsync("set", "u/large", "x", "--type", StateHead.MediaType, "--application", "shop");
        await _cluster.RunAsync("set", "u/small", "x", "--application", "shop");
        await _cluster.RunAsync("backup", File, "--force");
        await _cluster.RunAsync("clear", "--yes", "--application", "shop");
        var (code, printed) = await RestoreAsync("--prefix u/ --application shop");
        Assert.Equal(1, code);
        Assert.StartsWith("refused  u/large", printed);
        Assert.Equal("u/small\n", $"{(await _cluster.RunAsync("keys", "--application", "shop")).Out}");
    }

    [Theory]
    [InlineData("state", true, "created  state\n")]
    [InlineData("_chunks/", true, "created  state\n")]
    [InlineData("state", false, "refused  state: The backup lacks parts of this grain state: use another backup.\n")]
    public async Task A_large_state_comes_back_whole_in_a_new_generation(string lost, bool isSaved, string printed)
    {
        using var shop = new HttpKeyValueClient(new() { Nodes = { _cluster.A.Address }, Application = "shop" });
        var state = new byte[Limits.ValueBytes + 1];
        new Random(1).NextBytes(state);
        var (saved, chunks) = StateHead.Pack(state);
        (await shop.TrySetAsync("state", saved.ToValue())).OrThrow("state");
        foreach (var (i, chunk) in chunks.Index().Where(chunk => isSaved || chunk.Index != 1))
            await shop.TrySetAsync(StateHead.ChunkKey(saved.Generation, i), new(chunk, Value.Binary));
        await _cluster.RunAsync("backup", File, "--force");
        await shop.DeleteRangeAsync(new() { Prefix = lost });
        Assert.Equal((isSaved ? 0 : 1, printed), await RestoreAsync("--prefix s --application shop"));
        if (!isSaved) return;
        var found = (await shop.TryGetAsync("state")).OrThrow()!;
        var head = StateHead.Of(found.Value)!;
        Assert.NotEqual(saved.Generation, head.Generation);
        Assert.Null(found.ExpiresAt);
        var stored = await shop.ListAsync(StateHead.ChunksOf(head.Generation), values: true).ToListAsync();
        Assert.Equal(state, head.Unpack(stored.Select(chunk => chunk.Value!.Bytes))?.ToArray());
        var record = await shop.GetBytesAsync(StateHead.RecordKey(head.Generation));
        Assert.Equal(
            $$"""{"id":"{{head.Generation}}","state":"state","base":{{found.Revision - 1}},"chunks":3}""",
            System.Text.Encoding.UTF8.GetString(record!.Value.Span));
        Assert.Equal((0, ""), await RestoreAsync("--key state --application shop"));
    }

    private async Task<string> ScriptAsync(string lines)
    {
        var terminal = _cluster.Terminal(lines);
        Assert.Equal(0, await terminal.RunAsync());
        return $"{terminal.Out}";
    }

    private async Task<(int, string)> RestoreAsync(string options)
    {
        var terminal = _cluster.Terminal();
        var code = await terminal.RunAsync(["restore", File, .. options.Split(' ')]);
        output.WriteLine($"{terminal.Error}");
        return (code, $"{terminal.Out}");
    }

    private async Task<string> KeysAsync() => string.Join(' ', (await _cluster.ListAsync())
        .Where(key => key.Key.Text[0] >= 'u')
        .Select(key => $"{key.Key.Text}={System.Text.Encoding.UTF8.GetString(key.Entry.Value.Bytes.Span)}"));
}
