using System.IO.Compression;
using System.Text;
using Microsoft.AspNetCore.Http;
using OrleansKv.Cli.Tests.Support;

namespace OrleansKv.Cli.Tests.Backups;

/// <summary>docs/backup.md: what 'kv restore' does.</summary>
public class RestoreTests
{
    private const string Text = "text/plain; charset=utf-8";

    /// <summary>Keys that paths, JSON or text files cannot hold unchanged.</summary>
    private static readonly string[] Keys =
    [
        "a", "a/../b", ".", "clear", "_", "a\0b", "\r\n", "\"quoted\"", " ", "%2F", "ü", "😀",
        new('k', Limits.KeyBytes), new('ü', Limits.KeyBytes / 2),
    ];

    private static readonly Value[] Values =
    [
        new(ReadOnlyMemory<byte>.Empty, Value.Binary), new(new byte[Limits.ValueBytes], "image/png"),
        new(new byte[] { 0, 255, 13, 10 }, Text), new("{\"a\": [1.0, \"\\ud83d\"]}"u8.ToArray(), Value.Json),
        new(" {] not JSON "u8.ToArray(), Value.Json), new("ü"u8.ToArray(), "application/json; charset=utf-8"),
        new("x"u8.ToArray(), ""), new("x"u8.ToArray(), "no type"),
    ];

    [Fact]
    public async Task A_backup_is_restored_exactly_and_revisions_begin_at_the_time()
    {
        await using var from = await ApiCluster.StartAsync();
        var expires = DateTimeOffset.UtcNow.AddHours(1).ToUnixTimeMilliseconds();
        foreach (var (i, key) in Keys.Index())
            await from.SetAsync(key, Values[i % Values.Length], i % 3 == 0 ? expires + i : 0);
        for (var i = 0; i < 30; i++) await from.SetAsync("a", Values[0], expires);
        var file = from.PathOf("backup");
        await from.RunAsync("backup", file);

        await using var to = await ApiCluster.StartAsync(2);
        await to.SetAsync("ü", Values[0], expiresAt: 1); // a tombstone that would continue at a low revision
        var began = to.Microseconds;
        var run = await to.RunAsync("restore", file);
        var said = run.Error.ToString();
        Assert.Contains($"Restored {Keys.Length} of {Keys.Length} keys.", said, StringComparison.Ordinal);
        var (saved, restored) = (await from.ListAsync(), await to.ListAsync());
        Assert.Equal(saved.Select(Content), restored.Select(Content));
        Assert.All(restored, entry => Assert.InRange(entry.Entry.Revision, began + 1, to.Microseconds + 1000));
        Assert.Equal([file], Directory.GetFiles(Path.GetDirectoryName(file)!, "backup*"));

        static (Key, Value, DateTimeOffset?) Content(ListedKey listed) =>
            (listed.Key, listed.Entry.Value, listed.Entry.ExpiresAt);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task The_revisions_of_a_deleted_key_are_not_issued_again_even_after_a_second_backup(bool isApplication)
    {
        string[] scope = isApplication ? ["--application", "shop"] : [];
        await using var first = await ApiCluster.StartAsync();
        await first.RunAsync(["set", "kept", "1", .. scope]);
        for (var i = 0; i < 5; i++) await first.RunAsync(["set", "lock", "1", .. scope]);
        await first.RunAsync(["del", "lock", .. scope]);
        var file = first.PathOf("backup");
        var saved = await first.RunAsync(["backup", file, "--json", .. scope]);
        Assert.Matches("\"highestRevision\":6,.*\"coversDeleted\":true", $"{saved.Out}");

        await using var second = await ApiCluster.StartAsync();
        await second.RunAsync(["restore", file, .. scope]);
        await second.RunAsync(["backup", file, "--force", .. scope]);
        await using var third = await ApiCluster.StartAsync();
        await third.RunAsync(["restore", file, .. scope]);
        Assert.True(await SetAsync(third, "lock", scope) > await SetAsync(second, "lock", scope));
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1L << 52)] // above the time in microseconds
    public async Task A_file_that_is_restored_twice_repeats_no_revision_and_no_position(long floor)
    {
        await using var first = await ApiCluster.StartAsync();
        await first.Store.ClearAsync(floor, default);
        await SetAsync(first, "saved");
        await first.RunAsync("push", "saved/", "x");
        var file = first.PathOf("backup");
        await first.RunAsync("backup", file);
        var issued = await IssueAsync(first);
        foreach (var seconds in new[] { 1, 2 })
        {
            await using var next = await ApiCluster.StartAsync();
            next.Clock.Offset = TimeSpan.FromSeconds(seconds);
            await next.RunAsync("restore", file);
            var (before, after) = (issued, issued = await IssueAsync(next));
            Assert.All(before.Zip(after), pair => Assert.True(pair.Second > pair.First + 1, $"{pair}"));
        }

        static async Task<long[]> IssueAsync(ApiCluster cluster) =>
        [
            await SetAsync(cluster, "saved"), await SetAsync(cluster, "unsaved"),
            await cluster.PushAsync("saved/"), await cluster.PushAsync("unsaved/"),
        ];
    }

    [Fact]
    public async Task The_queue_of_a_stream_skips_ahead_too()
    {
        string[] scope = ["--application", "shop"];
        await using var from = await ApiCluster.StartAsync();
        await from.PushAsync("streams/p/events/0/", scope);
        await from.RunAsync("backup", from.PathOf("backup"));
        foreach (var part in new string[][] { [], [.. scope, "--prefix", "streams/"] })
        {
            await using var to = await ApiCluster.StartAsync();
            var began = to.Microseconds;
            await to.RunAsync(["restore", from.PathOf("backup"), .. part]);
            Assert.True(await to.PushAsync("streams/p/events/0/", scope) > began);
        }
    }

    [Theory]
    [InlineData("", "Backed up 1 key (166 bytes).\n", false)]
    [InlineData("nohup: ignoring input\nA is down; B answered\n", "", false)]
    [InlineData("\u001b[31mbuilding …\r\n", "{\"file\":\"-\",\"keys\":1}\n", true)]
    public async Task Messages_around_a_backup_are_ignored_and_reported(string before, string after, bool isCompressed)
    {
        await using var cluster = await ApiCluster.StartAsync();
        var noise = new byte[200_000]; // more than one piece of the file
        new Random(1).NextBytes(noise);
        await cluster.SetAsync("k", new(noise, Value.Binary));
        var backup = (await cluster.RunAsync("backup", "-")).Bytes;
        await cluster.RunAsync("clear", "--yes");
        var (first, last) = (Encoding.UTF8.GetBytes(before), Encoding.UTF8.GetBytes(after));
        var file = cluster.PathOf("backup");
        byte[] damaged = [.. backup[..1000], .. last, .. first, .. backup[1000..], .. last];
        await File.WriteAllBytesAsync(file, damaged);
        Assert.Equal(1, await cluster.Terminal().RunAsync("restore", file));

        await using (var whole = File.Create(file))
        {
            await whole.WriteAsync(first);
            await using Stream rest = isCompressed ? new GZipStream(whole, CompressionLevel.Fastest) : whole;
            await rest.WriteAsync((byte[])[.. backup, .. last]);
        }
        var said = $"{(await cluster.RunAsync("restore", file)).Error}";
        Assert.Contains($"has {first.Length} bytes of text before the backup and {last.Length} after it", said);
        Assert.Equal(noise, Assert.Single(await cluster.ListAsync()).Entry.Value.Bytes.ToArray());
    }

    [Theory]
    [InlineData("FD377A585A0000", "it is not a backup, or must be unpacked first")] // xz
    [InlineData("7B226B6579223A", "is not a backup: 'kv import' reads JSON")]
    public async Task What_is_not_a_backup_is_refused_with_advice(string hex, string what)
    {
        var terminal = new FakeTerminal { RawInput = Convert.FromHexString(hex) };
        Assert.Equal(1, await terminal.RunAsync("restore", "-"));
        Assert.Contains(what, $"{terminal.Error}");
    }

    [Fact]
    public async Task A_file_with_any_byte_changed_missing_or_added_is_refused_before_anything_is_sent()
    {
        await using var cluster = await ApiCluster.StartAsync();
        await cluster.SetAsync("k", new("value"u8.ToArray(), Text));
        var file = cluster.PathOf("backup");
        await cluster.RunAsync("backup", file);
        await cluster.RunAsync("clear", "--yes");
        var (whole, changes, refused) = (await File.ReadAllBytesAsync(file), cluster.Changes, 0);
        var step = Effort.Of(usually: 3, inLongRuns: 1); // still in every field of four bytes
        for (var i = 0; i < whole.Length; i += step)
        {
            await RefusedAsync(whole[..i]);
            var damaged = whole.ToArray();
            damaged[i] ^= (byte)(1 << (i % 8));
            await RefusedAsync(damaged);
        }
        await RefusedAsync([.. whole, 0]);
        await RefusedAsync([.. whole, .. whole]);
        Assert.Equal(changes, cluster.Changes);
        await File.WriteAllBytesAsync(file, whole);
        await cluster.RunAsync("restore", file);

        async Task RefusedAsync(byte[] bytes)
        {
            await File.WriteAllBytesAsync(file, bytes);
            await RefusedBy("restore", file);
            if (refused++ % 10 == 0) await RefusedBy("restore", file, "--dry-run"); // each takes as long as a restore
        }

        async Task RefusedBy(params string[] arguments)
        {
            var terminal = cluster.Terminal();
            Assert.Equal(1, await terminal.RunAsync(arguments));
            Assert.Contains("cannot be restored", terminal.Error.ToString(), StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task A_cluster_that_has_keys_is_refused_and_not_changed()
    {
        await using var cluster = await ApiCluster.StartAsync();
        await cluster.SetAsync("k", Values[0]);
        var file = cluster.PathOf("backup");
        await cluster.RunAsync("backup", file);
        var changes = cluster.Changes;
        var terminal = cluster.Terminal();
        Assert.Equal(3, await terminal.RunAsync("restore", file));
        Assert.Contains("this one has keys, such as 'k'", terminal.Error.ToString(), StringComparison.Ordinal);
        Assert.Equal(changes, cluster.Changes);
    }

    [Fact]
    public async Task A_dry_run_needs_no_cluster_and_shows_what_the_file_holds()
    {
        await using var cluster = await ApiCluster.StartAsync();
        var soon = DateTimeOffset.UtcNow.AddMinutes(30);
        await cluster.SetAsync("k", Values[0]);
        await cluster.SetAsync("short", Values[0], soon.ToUnixTimeMilliseconds());
        var file = cluster.PathOf("backup");
        await cluster.RunAsync("backup", file);
        cluster.Clock.Offset = TimeSpan.FromHours(1);
        var terminal = new FakeTerminal { Time = cluster.Clock };
        terminal.Environment["KV_HOME"] = cluster.PathOf("no-cluster");
        Assert.Equal(0, await terminal.RunAsync("restore", file, "--dry-run"));
        var shown = terminal.Out.ToString();
        Assert.Contains("The file is intact.", shown, StringComparison.Ordinal);
        Assert.Matches($"cluster +{cluster.ClusterId}\n", shown);
        Assert.Matches("keys +2\n", shown);
        Assert.Matches("expired by now +1\n", shown);
        Assert.Matches("highest revision +1\nto restore +1\nThe cluster was not checked", shown);

        await cluster.RunAsync("clear", "--yes");
        var run = await cluster.RunAsync("restore", file, "--json");
        Assert.EndsWith(
            "\"keys\":2,\"restored\":1,\"existing\":0,\"expired\":1}\n", run.Out.ToString(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task An_interrupted_restore_resumes_and_creates_each_key_once()
    {
        // Fifteen requests, six at a time: the last is not sent before nine are answered.
        const int Count = 7500;
        await using var cluster = await ApiCluster.StartAsync(2);
        for (var i = 0; i < Count; i++) await cluster.SetAsync($"k{i:0000}", new("1"u8.ToArray(), Value.Json));
        var file = cluster.PathOf("backup");
        await cluster.RunAsync("backup", file, "--rate", "1000000");
        await cluster.RunAsync("clear", "--yes");
        var terminal = cluster.Terminal();
        var parts = 0;
        cluster.Fault = async context =>
        {
            var number = IsPart(context) ? Interlocked.Increment(ref parts) : 0;
            if (number == 8) terminal.Interrupts.Raise();
            if (number > 8) await Replies.Busy(context);
            return number > 8;
        };
        Assert.Equal(130, await terminal.RunAsync("restore", file));
        cluster.Fault = _ => Task.FromResult(false);
        Assert.Contains("again to resume", terminal.Error.ToString(), StringComparison.Ordinal);
        var created = await cluster.ListAsync();
        Assert.InRange(created.Count, 1, Count - 1);

        // Nothing but the cluster knows of the first run, so a pipe can resume it too.
        var again = cluster.Terminal();
        again.RawInput = await File.ReadAllBytesAsync(file);
        Assert.Equal(0, await again.RunAsync("restore", "-"));
        Assert.Matches($"(?s)Resuming.*Restored {Count:N0} of {Count:N0} keys.", $"{again.Error}");
        var restored = (await cluster.ListAsync()).ToDictionary(key => key.Key, key => key.Entry.Revision);
        Assert.Equal(Count, restored.Count);
        Assert.All(created, key => Assert.Equal(key.Entry.Revision, restored[key.Key]));
        Assert.Empty(cluster.Store.Restores.Known.Unfinished);
    }

    [Fact]
    public async Task Lost_busy_and_unknown_answers_lose_no_key_and_create_none_twice()
    {
        const int Count = 2000;
        await using var cluster = await ApiCluster.StartAsync(2);
        for (var i = 0; i < Count; i++) await cluster.SetAsync($"k{i}", new("1"u8.ToArray(), Value.Json));
        var file = cluster.PathOf("backup");
        await cluster.RunAsync("backup", file, "--rate", "1000000");
        await cluster.RunAsync("clear", "--yes");
        var parts = 0;
        cluster.Fault = async context =>
        {
            if (!IsPart(context)) return false;
            switch (Interlocked.Increment(ref parts) % 4)
            {
                case 0: await Replies.Abort(context); return true;
                case 1: await Replies.Busy(context); return true;
                case 2: context.Response.OnStarting(() => Replies.Abort(context)); return false; // done, not answered
                default: return false;
            }
        };
        var run = await cluster.RunAsync("restore", file);
        Assert.Contains($"Restored {Count:N0} of {Count:N0}", run.Error.ToString(), StringComparison.Ordinal);
        Assert.Single((await cluster.ListAsync()).DistinctBy(entry => entry.Entry.Revision));
    }

    [Fact]
    public async Task An_empty_backup_is_restored()
    {
        await using var cluster = await ApiCluster.StartAsync();
        var file = cluster.PathOf("backup");
        await cluster.RunAsync("backup", file);
        await cluster.RunAsync("restore", file);
        Assert.Empty(await cluster.ListAsync());
        Assert.Empty(cluster.Store.Restores.Known.Unfinished);
    }

    [Fact]
    public async Task A_file_that_does_not_exist_is_a_usage_error()
    {
        var terminal = new FakeTerminal();
        Assert.Equal(1, await terminal.RunAsync("restore", "no-such-file"));
        Assert.Contains("There is no file 'no-such-file'.", terminal.Error.ToString(), StringComparison.Ordinal);
    }

    /// <returns>The new revision.</returns>
    private static async Task<long> SetAsync(ApiCluster cluster, string key, params string[] scope) =>
        long.Parse($"{(await cluster.RunAsync(["set", key, "1", .. scope])).Out}".Split(' ')[^1]);

    private static bool IsPart(HttpContext context) => context.Request.Path == "/_/restore";
}
