using System.Collections.Concurrent;
using System.IO.Pipes;
using System.Text.Json;
using OrleansKv.Cli.Bulk;
using OrleansKv.Cli.Tests.Support;

namespace OrleansKv.Cli.Tests.Bulk;

public class BulkRunTests
{
    private const string Lines =
        """
        {"key":"a","value":{"x":1.0,"y":[true,null,"grüße"]}}
        {"key":"b","value":"text","contentType":"application/json"}
        {"key":"c/d","value":1e400}
        {"key":"e","base64":"AP8KgA==","contentType":"application/octet-stream"}
        {"key":"f","base64":"/w==","contentType":"image/png"}
        {"key":"g \"q\"","value":"plain","contentType":"text/plain; charset=utf-8"}
        {"key":"h","value":null}
        {"key":"i 😀","value":"😀\t\"\u0001","contentType":"text/plain"}

        """;

    [Fact]
    public async Task Import_then_export_is_the_identity()
    {
        await using var cluster = await ApiCluster.StartAsync(2);
        await File.WriteAllTextAsync(cluster.PathOf("in"), Lines);
        await cluster.RunAsync("import", cluster.PathOf("in"));
        Assert.Equal([0, 255, 10, 128], cluster.Entries["e"].Bytes);

        cluster.ShortenPages(3);
        await cluster.RunAsync("export", cluster.PathOf("out"));
        Assert.Equal(Lines, await File.ReadAllTextAsync(cluster.PathOf("out")));
        var piped = await cluster.RunAsync("export", "--prefix", "c/");
        Assert.Equal("{\"key\":\"c/d\",\"value\":1e400}\n", System.Text.Encoding.UTF8.GetString(piped.Bytes));
    }

    [Theory]
    [InlineData("A,B,C", null)]
    [InlineData("A,C,D,E,F,G,H", "shop")]
    public void An_import_sends_each_key_to_its_owner_and_uses_all_workers(string names, string? application)
    {
        var nodes = names.Split(',').Select(NodeId.Parse).ToArray();
        var routes = new ImportRoutes(new([.. nodes.Select(node => new Server($"{node}", ""))], true), application);
        var keys = Enumerable.Range(0, 2000).Select(i => $"k{i}").ToArray();
        Assert.All(keys, key => Assert.Equal(
            $"{Rendezvous.Owner(application is null ? key : $"_/apps/shop/{key}", nodes)}",
            routes.ServersOf(routes.WorkerOf(key)).Servers[0].Name));
        Assert.Equal(Enumerable.Range(0, routes.Workers), keys.Select(routes.WorkerOf).Distinct().Order());
    }

    [Fact]
    public async Task An_import_stores_every_line_at_a_node_that_takes_only_short_batches()
    {
        await using var cluster = await ApiCluster.StartAsync(limits: new() { MaxBatchOperations = 16 });
        await File.WriteAllLinesAsync(
            cluster.PathOf("in"), Enumerable.Range(0, 2000).Select(i => $$"""{"key":"k{{i}}","value":{{i}}}"""));
        await cluster.RunAsync("import", cluster.PathOf("in"));
        var stored = await cluster.ListAsync();
        Assert.Equal(2000, stored.Count);
        Assert.All(stored, listed => Assert.Equal(1, listed.Entry.Revision));
    }

    [Fact]
    public async Task An_export_is_as_private_as_a_backup_and_leaves_no_part_when_it_fails()
    {
        await using var cluster = await ApiCluster.StartAsync();
        var file = cluster.PathOf("out");
        await cluster.RunAsync("export", file);
        if (!OperatingSystem.IsWindows())
            Assert.Equal(UnixFileMode.UserRead | UnixFileMode.UserWrite, File.GetUnixFileMode(file));
        cluster.A.FailFirst(int.MaxValue, Replies.Busy);
        Assert.Equal(4, await cluster.Terminal().RetryAsync(
            "export", file, "--force", "--prefix", "*", "--timeout", "0.2"));
        Assert.Equal([file], Directory.GetFiles(Path.GetDirectoryName(file)!, "out*"));
    }

    [Theory]
    [InlineData("/dev/null", true)]
    [InlineData("/dev/../dev/stdout", true)]
    [InlineData("/proc/self/fd/1", true)]
    [InlineData("/dev/shm/file", false)]
    [InlineData("/device", false)]
    public void No_file_gets_the_name_of_a_device(string path, bool isDevice)
    {
        if (!OperatingSystem.IsWindows()) Assert.Equal(isDevice, Devices.Has(path));
    }

    /// <summary>As of &lt;(zcat file.gz) in a shell.</summary>
    [LinuxFact]
    public async Task A_pipe_is_imported_like_standard_input()
    {
        await using var cluster = await ApiCluster.StartAsync();
        using var pipe = new AnonymousPipeServerStream(PipeDirection.Out);
        await pipe.WriteAsync("{\"key\":\"a\",\"value\":1}\n"u8.ToArray());
        var path = $"/proc/self/fd/{pipe.ClientSafePipeHandle.DangerousGetHandle()}";
        var terminal = cluster.Terminal();
        var importing = terminal.RunAsync("import", path);
        await pipe.DisposeAsync();
        Assert.Equal((0, 1), (await importing, cluster.Entries.Count));
    }

    [Fact]
    public async Task Standard_input_is_imported_through_all_servers_that_answer()
    {
        await using var cluster = await ApiCluster.StartAsync(3);
        await cluster.Servers[2].GoDownAsync();
        var lines =
            string.Concat(Enumerable.Range(0, 100).Select(i => $"{{\"key\":\"k{i}\",\"value\":{i}}}\n"));
        var terminal = cluster.Terminal(lines);
        Assert.Equal(0, await terminal.RunAsync("import", "-"));
        var said = terminal.Error.ToString().Split('\n');
        Assert.Single(said, l => l.StartsWith("C is down", StringComparison.Ordinal));
        Assert.Equal(100, cluster.Entries.Count);
        Assert.NotEmpty(cluster.A.Requests);
        Assert.NotEmpty(cluster.B.Requests);
    }

    [Fact]
    public async Task The_last_line_of_a_key_wins()
    {
        await using var cluster = await ApiCluster.StartAsync(2);
        var lines =
            string.Concat(Enumerable.Range(0, 200).Select(i => $"{{\"key\":\"k{i % 3}\",\"value\":{i}}}\n"));
        Assert.Equal(0, await cluster.Terminal(lines).RunAsync("import", "-"));
        Assert.Equal("199"u8.ToArray(), cluster.Entries["k1"].Bytes);
        Assert.Equal("198"u8.ToArray(), cluster.Entries["k0"].Bytes);
    }

    [Fact]
    public async Task A_bad_line_is_listed_with_its_number_and_reason_and_the_rest_is_imported()
    {
        await using var cluster = await ApiCluster.StartAsync();
        var file = cluster.PathOf("in");
        await File.WriteAllTextAsync(
            file,
            $$"""
            {"key":"a","value":1}
            nonsense
            {"key":"","value":1}

            {"key":"b"}
            {"key":"c","value":1,"contentType":"text/plain"}
            {"key":"d","value":1}
            {"key":"_/e","value":1}
            {"key":"f","value":"{{new string('x', Limits.ValueBytes)}}"}
            {"key":"g","value":1}
            """);
        Assert.Equal(1, await cluster.Terminal().RunAsync("import", file));
        Assert.Equal(["a", "d", "g"], cluster.Entries.Keys.Order());
        var failed =
            File.ReadLines(file + ".kv-failed").Select(l => JsonElement.Parse(l)).ToList();
        Assert.Equal([2, 3, 5, 6, 8, 9], failed.Select(f => f.GetProperty("line").GetInt32()));
        Assert.All(failed, f => Assert.NotEmpty(f.GetProperty("reason").GetString()!));
        Assert.False(File.Exists(file + ".kv-progress"));
    }

    [Fact]
    public async Task Lost_and_busy_answers_lose_no_line()
    {
        await using var cluster = await ApiCluster.StartAsync(2);
        var count = 0;
        cluster.A.Fault = async context =>
        {
            switch (Interlocked.Increment(ref count) % 4)
            {
                case 0: await Replies.Abort(context); return true;
                case 1: await Replies.Busy(context); return true;
                default: return false;
            }
        };
        var lines =
            string.Concat(Enumerable.Range(0, 200).Select(i => $"{{\"key\":\"k{i}\",\"value\":{i}}}\n"));
        Assert.Equal(0, await cluster.Terminal(lines).RunAsync("import", "-"));
        Assert.Equal(200, cluster.Entries.Count);
    }

    [Fact]
    public async Task A_line_that_its_batch_did_not_store_is_put_alone_and_in_order()
    {
        await using var cluster = await ApiCluster.StartAsync(2);
        var isInBatch = new AsyncLocal<bool>();
        cluster.Fault = context =>
        {
            isInBatch.Value = context.Request.Path == "/_/batch";
            return Task.FromResult(false);
        };
        var puts = CountPuts(cluster, isBusy: key => isInBatch.Value && key.EndsWith('3'));
        var lines =
            string.Concat(Enumerable.Range(0, 200).Select(i => $"{{\"key\":\"k{i % 50}\",\"value\":{i}}}\n"));
        Assert.Equal(0, await cluster.Terminal(lines).RunAsync("import", "-"));
        Assert.Equal(50, cluster.Entries.Count);
        Assert.Contains(cluster.Servers.SelectMany(server => server.Requests), request => request.Method == "PUT");
        Assert.All(puts, put => Assert.Equal(4, put.Value));
        Assert.Equal("193"u8.ToArray(), cluster.Entries["k43"].Bytes);
        Assert.Equal("192"u8.ToArray(), cluster.Entries["k42"].Bytes);
    }

    /// <summary>"tail -f | kv import -" must not hold a line back until the next ones arrive.</summary>
    [Fact]
    public async Task A_line_of_a_slow_input_is_stored_without_the_next()
    {
        await using var cluster = await ApiCluster.StartAsync();
        using var input = new AnonymousPipeServerStream(PipeDirection.Out);
        using var output = new AnonymousPipeClientStream(PipeDirection.In, input.ClientSafePipeHandle);
        var terminal = cluster.Terminal();
        terminal.SlowInput = output;
        var import = terminal.RunAsync("import", "-");
        await input.WriteAsync("{\"key\":\"a\",\"value\":1}\n"u8.ToArray());
        await Poll.UntilAsync("the line is stored", () => cluster.Entries.ContainsKey("a"));
        input.Dispose();
        Assert.Equal(0, await import);
    }

    /// <summary>Lines whose results are missing must not count as stored, and the import must not hang.</summary>
    [Theory]
    [InlineData("hello")]
    [InlineData("{}")]
    [InlineData("{\"results\":[{\"status\":200}]}")]
    public async Task What_does_not_answer_as_a_node_stops_the_import(string answer)
    {
        await using var cluster = await ApiCluster.StartAsync();
        var file = cluster.PathOf("in");
        await File.WriteAllLinesAsync(
            file, Enumerable.Range(0, 5_000).Select(i => $"{{\"key\":\"k{i}\",\"value\":{i}}}"));
        cluster.A.Fault = async context =>
        {
            if (context.Request.Path != "/_/batch") return false;
            await Replies.SendAsync(context, 200, answer);
            return true;
        };
        var terminal = cluster.Terminal();
        Assert.Equal(ExitCode.Unknown, await terminal.RetryAsync("import", file, "--timeout", "0.5").Soon());
        Assert.Contains(
            "sent a response that is not from an OrleansKv node", $"{terminal.Error}", StringComparison.Ordinal);
        Assert.InRange(ApiCluster.SavedLines(file), 0, 100);
    }

    [Fact]
    public async Task An_interrupted_import_continues_where_it_stopped()
    {
        await using var cluster = await ApiCluster.StartAsync();
        var file = cluster.PathOf("in");
        await File.WriteAllLinesAsync(
            file, Enumerable.Range(0, 4_000).Select(i => $"{{\"key\":\"k{i}\",\"value\":{i}}}"));
        var puts = CountPuts(cluster);
        await cluster.InterruptImportAsync(file, "k3999");
        var lines = ApiCluster.SavedLines(file);

        var again = await cluster.RunAsync("import", file);
        Assert.Contains($"Continuing after line {lines:N0}", again.Error.ToString(), StringComparison.Ordinal);
        Assert.Equal(4_000, cluster.Entries.Count);
        Assert.All(Enumerable.Range(0, (int)lines), i => Assert.Equal(1, puts[$"k{i}"]));
    }

    [Fact]
    public async Task A_cluster_that_does_not_answer_stops_the_import_and_leaves_its_progress()
    {
        await using var cluster = await ApiCluster.StartAsync();
        var file = cluster.PathOf("in");
        await File.WriteAllTextAsync(file, "{\"key\":\"a\",\"value\":1}\n{\"key\":\"b\",\"value\":1}\n");
        (Checkpoint.Start(file, new("c", 1)) with { Done = new(1, 1, 0) }).Save(file);
        await cluster.A.GoDownAsync();
        Assert.Equal(4, await cluster.Terminal().RetryAsync("import", file, "--timeout", "1.5"));
        Assert.Equal(1, ApiCluster.SavedLines(file));
    }

    [Fact]
    public async Task A_cluster_that_refuses_changes_stops_the_import_and_rejects_no_line()
    {
        await using var cluster = await ApiCluster.StartAsync();
        var file = cluster.PathOf("in");
        await File.WriteAllTextAsync(file, "{\"key\":\"a\",\"value\":1}\n");
        cluster.A.FailFirst(int.MaxValue, Replies.Busy);
        Assert.Equal(4, await cluster.Terminal().RetryAsync("import", file, "--timeout", "1.5"));
        Assert.False(File.Exists(file + ".kv-failed"));
        Assert.Equal(0, ApiCluster.SavedLines(file));
    }

    [Fact]
    public async Task Full_disks_stop_the_import_and_reject_no_line()
    {
        await using var cluster = await ApiCluster.StartAsync();
        var file = cluster.PathOf("in");
        await File.WriteAllTextAsync(file, "{\"key\":\"a\",\"value\":1}\n{\"key\":\"b\",\"value\":1}\n");
        cluster.A.Fault = async context =>
        {
            if (context.Request.Method == "GET") return false;
            await Replies.ProblemAsync(context, 507, "The disks are full.");
            return true;
        };
        var terminal = cluster.Terminal();
        Assert.Equal(4, await terminal.RunAsync("import", file));
        Assert.Contains("The disks are full.", $"{terminal.Error}", StringComparison.Ordinal);
        Assert.False(File.Exists(file + ".kv-failed"));
        Assert.Equal(0, ApiCluster.SavedLines(file));
    }

    [Fact]
    public async Task An_import_whose_progress_cannot_be_saved_says_so_and_continues()
    {
        await using var cluster = await ApiCluster.StartAsync();
        var file = cluster.PathOf("in");
        await File.WriteAllTextAsync(file, "{\"key\":\"a\",\"value\":1}\n");
        Directory.CreateDirectory(file + ".kv-progress.new");
        var terminal = await cluster.RunAsync("import", file);
        Assert.Contains("The progress cannot be saved", $"{terminal.Error}", StringComparison.Ordinal);
        Assert.Contains("Imported 1 of 1 line.", $"{terminal.Error}", StringComparison.Ordinal);
    }

    [Fact]
    public async Task Another_file_or_another_cluster_starts_from_the_first_line()
    {
        await using var cluster = await ApiCluster.StartAsync();
        var file = cluster.PathOf("in");
        await File.WriteAllTextAsync(file, "{\"key\":\"a\",\"value\":1}\n");
        var start = Checkpoint.Start(file, new("c", 1));
        (start with { Done = new(2, 1, 1) }).Save(file);
        Assert.Equal(new(2, 1, 1), start.Resume(file).Done);
        Assert.Equal(0, (start with { ClusterId = "other" }).Resume(file).Done.Lines);
        Assert.Equal(0, (start with { ClearEpoch = 7 }).Resume(file).Done.Lines);
        Assert.Equal(0, (start with { FileBytes = 7 }).Resume(file).Done.Lines);
    }

    [Fact]
    public void Lines_count_as_done_only_up_to_the_first_that_is_not()
    {
        var ended = new CompletedLines();
        ended.Complete(2, LineEnd.Expired);
        ended.Complete(4, LineEnd.Blank);
        ended.Complete(1, LineEnd.Imported);
        Assert.Equal(new(2, 1, 1), ended.Done);
        ended.Complete(3, LineEnd.Refused);
        Assert.Equal(new(4, 1, 1), ended.Done);
    }

    /// <summary>Counts the changes of each key from now on, except those that are refused as busy.</summary>
    private static ConcurrentDictionary<string, int> CountPuts(ApiCluster cluster, Func<string, bool>? isBusy = null)
    {
        var puts = new ConcurrentDictionary<string, int>();
        cluster.Store.BeforeChange = key =>
        {
            if (isBusy?.Invoke(key.Text) == true) return new Outcome.NotApplied("It is busy.");
            puts.AddOrUpdate(key.Text, 1, (_, count) => count + 1);
            return null;
        };
        return puts;
    }
}
