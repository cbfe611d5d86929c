using System.Buffers;
using System.Collections.Concurrent;
using System.Text;
using OrleansKv.Backups;
using OrleansKv.Cli.Tests.Support;

namespace OrleansKv.Cli.Tests.Bulk;

/// <summary>An export turns the binary records of a listing into JSON lines.</summary>
public class ExportTests
{
    private static readonly Value One = new("1"u8.ToArray(), Value.Json);

    [Theory]
    [InlineData(Value.Json, "[1, 2]", "\"value\":[1, 2]")]
    [InlineData(Value.Json, "\"a\"", "\"value\":\"a\",\"contentType\":\"application/json\"")]
    [InlineData(Value.Json, " 1 ", "\"base64\":\"IDEg\",\"contentType\":\"application/json\"")]
    [InlineData(Value.Json, "[\n]\n", "\"base64\":\"WwpdCg==\",\"contentType\":\"application/json\"")]
    [InlineData(Value.Json, "", "\"base64\":\"\",\"contentType\":\"application/json\"")]
    [InlineData(Value.Json, "1,2", "\"base64\":\"MSwy\",\"contentType\":\"application/json\"")]
    [InlineData("application/json; v=1", " 1 ", "\"base64\":\"IDEg\",\"contentType\":\"application/json; v=1\"")]
    [InlineData("text/plain", " 1\n\u001f😀", "\"value\":\" 1\\n\\u001f😀\",\"contentType\":\"text/plain\"")]
    public async Task A_value_has_the_same_form_with_any_key_and_expiry(string type, string stored, string members)
    {
        await using var cluster = await ApiCluster.StartAsync();
        var value = new Value(Encoding.UTF8.GetBytes(stored), type);
        await cluster.SetAsync("a😀", value);
        await cluster.SetAsync("b\"", value);
        await cluster.SetAsync("c\\", value);
        await cluster.SetAsync("d\u001f", value);
        await cluster.SetAsync("e", value, expiresAt: 4_102_444_800_120);
        Assert.Equal(
            $$"""
            {"key":"a😀",{{members}}}
            {"key":"b\"",{{members}}}
            {"key":"c\\",{{members}}}
            {"key":"d\u001f",{{members}}}
            {"key":"e",{{members}},"expiresAt":"2100-01-01T00:00:00.12Z"}

            """,
            await ExportAsync(cluster));
    }

    [Fact]
    public async Task JSON_that_is_not_valid_Unicode_is_written_as_base64()
    {
        await using var cluster = await ApiCluster.StartAsync();
        await cluster.SetAsync("k", new(new byte[] { 0x22, 0xff, 0x22 }, Value.Json));
        Assert.Equal(
            "{\"key\":\"k\",\"base64\":\"Iv8i\",\"contentType\":\"application/json\"}\n", await ExportAsync(cluster));
    }

    [Fact]
    public async Task Expired_keys_and_those_of_other_applications_are_left_out()
    {
        await using var cluster = await ApiCluster.StartAsync();
        await cluster.SetAsync("plain", One);
        await cluster.SetAsync("expired", One, cluster.Clock.GetUtcNow().AddHours(1).ToUnixTimeMilliseconds());
        await cluster.RunAsync("set", "own", "1", "--type", Value.Json, "--application", "shop");
        cluster.Clock.Offset = TimeSpan.FromHours(2);
        Assert.Equal(LineOf("plain"), await ExportAsync(cluster, "--prefix", "*"));
        Assert.Equal(LineOf("own"), await ExportAsync(cluster, "--application", "shop"));
    }

    /// <summary>A token may be limited to the prefix, and the replicas keep only a few snapshots.</summary>
    [Fact]
    public async Task Every_page_is_requested_with_the_prefix_and_without_histories()
    {
        await using var cluster = await ApiCluster.StartAsync();
        var lines = await FillTwoPagesAsync(cluster, "a&b+/");
        await cluster.SetAsync("a", One);
        await cluster.SetAsync("z", One);
        var parameters = new ConcurrentQueue<string>();
        cluster.Fault = context =>
        {
            if (context.Request.Path == "/_/backup")
                parameters.Enqueue(string.Join(' ', context.Request.Query.Keys.Order(StringComparer.Ordinal)));
            return Task.FromResult(false);
        };
        Assert.Equal(string.Concat(lines), await ExportAsync(cluster, "--prefix", "a&b+/"));
        // The last request is for the counters of sequences.
        Assert.Equal(["consistency limit prefix", "consistency cursor limit prefix", "limit prefix"], parameters);
        parameters.Clear();
        Assert.Equal(string.Concat(lines), await ExportAsync(cluster, "--prefix", "a&b+/", "--key-by-key"));
        Assert.Equal(["limit prefix", "cursor limit prefix"], parameters.Distinct());
    }

    [Fact]
    public async Task An_export_continues_at_another_node_when_its_node_fails()
    {
        await using var cluster = await ApiCluster.StartAsync(2);
        var lines = await FillTwoPagesAsync(cluster, "k");
        int? failedPort = null;
        cluster.Fault = async context =>
        {
            if (context.Request.Query.ContainsKey("cursor")) failedPort ??= context.Connection.LocalPort;
            if (context.Connection.LocalPort != failedPort) return false;
            await Replies.Busy(context);
            return true;
        };
        Assert.Equal(string.Concat(lines), await ExportAsync(cluster));
        Assert.NotNull(failedPort);
    }

    [Theory]
    [InlineData(false), InlineData(true)]
    public async Task A_clear_between_two_pages_affects_only_an_export_that_is_no_snapshot(bool isKeyByKey)
    {
        await using var cluster = await ApiCluster.StartAsync();
        var lines = await FillTwoPagesAsync(cluster, "k");
        cluster.Fault = async context =>
        {
            if (context.Request.Query.ContainsKey("cursor")) await cluster.Store.ClearAsync(0, default);
            return false;
        };
        Assert.Equal(
            string.Concat(isKeyByKey ? lines[..Limits.PageKeys] : lines),
            await ExportAsync(cluster, isKeyByKey ? ["--key-by-key"] : []));
    }

    [Fact]
    public async Task An_export_whose_snapshot_is_lost_fails_and_has_written_nothing()
    {
        await using var cluster = await ApiCluster.StartAsync();
        await FillTwoPagesAsync(cluster, "k");
        cluster.Fault = context =>
        {
            if (context.Request.Query.ContainsKey("cursor")) cluster.Store.LoseSnapshots();
            return Task.FromResult(false);
        };
        var terminal = cluster.Terminal();
        Assert.Equal(ExitCode.Unavailable, await terminal.RunAsync("export"));
        Assert.Contains("has expired", $"{terminal.Error}", StringComparison.Ordinal);
        Assert.Empty(terminal.Bytes);
    }

    [Fact]
    public async Task Keys_are_listed_and_counted_from_a_snapshot_on_request()
    {
        await using var cluster = await ApiCluster.StartAsync();
        var keys = (await FillTwoPagesAsync(cluster, "k")).Length;
        cluster.Fault = async context =>
        {
            if (context.Request.Query.ContainsKey("cursor")) await cluster.Store.ClearAsync(0, default);
            return false;
        };
        var (count, list) = (cluster.Terminal(), cluster.Terminal());
        Assert.Equal(ExitCode.Ok, await count.RunAsync("keys", "--snapshot", "--count"));
        Assert.Equal(ExitCode.Ok, await list.RunAsync("keys", "--snapshot"));
        Assert.Equal((keys, keys), (int.Parse($"{count.Out}"), $"{list.Out}".Count('\n')));
    }

    [Fact]
    public async Task A_damaged_record_fails_the_export()
    {
        await using var cluster = await ApiCluster.StartAsync();
        var records = new ArrayBufferWriter<byte>();
        BackupCodec.Write(records, new BackupItem.Entry(Key.From("k"), One, 1, 0));
        var valueAt = records.WrittenCount - 1;
        BackupCodec.Write(records, new BackupItem.End(new(1, 1), 0));
        var page = records.WrittenSpan.ToArray();
        page[valueAt]++;
        cluster.Fault = async context =>
        {
            if (context.Request.Path != "/_/backup") return false;
            await Replies.SendRecordsAsync(context, page);
            return true;
        };
        var terminal = cluster.Terminal();
        Assert.Equal(ExitCode.Internal, await terminal.RunAsync("export"));
        Assert.Contains("sent a damaged answer", $"{terminal.Error}", StringComparison.Ordinal);
        Assert.Empty(terminal.Bytes);
    }

    [Fact]
    public async Task An_existing_file_is_replaced_only_by_force()
    {
        await using var cluster = await ApiCluster.StartAsync();
        await cluster.SetAsync("k", One);
        var file = cluster.PathOf("notes.txt");
        await File.WriteAllTextAsync(file, "notes");
        var terminal = cluster.Terminal();
        Assert.Equal(1, await terminal.RunAsync("export", file));
        Assert.Contains("--force", $"{terminal.Error}");
        Assert.Equal("notes", await File.ReadAllTextAsync(file));
        await cluster.RunAsync("export", file, "--force");
        Assert.Equal(LineOf("k"), await File.ReadAllTextAsync(file));
    }

    [Theory]
    [InlineData("jobs/"), InlineData("jo")]
    public async Task An_imported_sequence_continues_after_its_deleted_entries(string prefix)
    {
        await using var from = await ApiCluster.StartAsync();
        await using var to = await ApiCluster.StartAsync();
        foreach (var sequence in new[] { "jobs/", "jobs/", "other/" }) await from.PushAsync(sequence);
        await from.DeleteAsync(SequenceKeys.KeyAt("jobs/", 2));
        await from.RunAsync("export", from.PathOf("f.jsonl"), "--prefix", prefix);
        await to.RunAsync("import", from.PathOf("f.jsonl"));
        Assert.Equal((3, 1), (await to.PushAsync("jobs/"), await to.PushAsync("other/")));
    }

    /// <returns>The lines that an export has for the new keys.</returns>
    private static async Task<string[]> FillTwoPagesAsync(ApiCluster cluster, string prefix)
    {
        var keys = Enumerable.Range(0, Limits.PageKeys + 1).Select(i => $"{prefix}{i:d40}").ToArray();
        foreach (var key in keys) await cluster.SetAsync(key, One);
        return [.. keys.Select(LineOf)];
    }

    private static string LineOf(string key) => $"{{\"key\":\"{key}\",\"value\":1}}\n";

    private static async Task<string> ExportAsync(ApiCluster cluster, params string[] options) =>
        Encoding.UTF8.GetString((await cluster.RunAsync(["export", .. options])).Bytes);
}
