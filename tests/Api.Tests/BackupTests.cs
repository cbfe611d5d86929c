using System.Buffers;
using OrleansKv.Api.Tests.Support;
using OrleansKv.Backups;

namespace OrleansKv.Api.Tests;

/// <summary>GET /_/backup and POST /_/restore.</summary>
public sealed class BackupTests : ApiTest
{
    private static readonly (string, string) Id = ("Idempotency-Key", "a file");

    /// <summary>
    /// A value that no JSON can carry, one that claims to be JSON, and one with a type that is not valid in a header.
    /// </summary>
    private static readonly Value[] Values =
    [
        new(new byte[] { 0, 255 }, "image/gif"), new(" {] "u8.ToArray(), Value.Json), new("ü"u8.ToArray(), "groß"),
        new(ReadOnlyMemory<byte>.Empty, ""), new(new byte[Limits.ValueBytes], Value.Binary),
    ];

    private long Now => Clock.GetUtcNow().ToUnixTimeMilliseconds();

    [Fact]
    public async Task What_was_restored_is_backed_up_unchanged()
    {
        string[] keys = ["_", "a\0b", "a/../b", new string('k', Limits.KeyBytes), "😀"];
        var entries = keys
            .Select((key, i) => new BackupItem.Entry(Key.From(key), Values[i], 7, i % 2 == 0 ? 0 : Now + 1234 + i))
            .OrderBy(entry => entry.Key.Text, StringComparer.Ordinal).ToList();
        await RestoreAsync("""{"restored":5,"existing":0,"expired":0}""", [.. entries]);
        Assert.Equal(
            entries.Select(entry => entry with { Revision = 1 }),
            (await BackUpAsync()).OrderBy(entry => entry.Key.Text, StringComparer.Ordinal));
    }

    [Fact]
    public async Task A_key_that_exists_is_left_alone_and_an_expired_entry_is_left_out()
    {
        await PutAsync("/k", "1");
        await RestoreAsync(
            """{"restored":1,"existing":1,"expired":1}""", Entry("k"), Entry("new"), Entry("late") with
            {
                ExpiresAt = Now,
            });
        Assert.Equal("1", (await GetAsync("/k?raw")).Text);
        (await GetAsync("/late")).Is(404);
    }

    [Fact]
    public async Task Sent_again_what_was_created_is_recognized_even_after_a_later_change()
    {
        await RestoreAsync("""{"restored":1,"existing":0,"expired":0}""", Entry("k"));
        await PutAsync("/k", "2");
        await RestoreAsync("""{"restored":1,"existing":0,"expired":0}""", Entry("k"));
        Assert.Equal("2", (await GetAsync("/k?raw")).Text);
    }

    [Fact]
    public async Task A_body_that_is_not_whole_changes_nothing()
    {
        var body = Bytes(Entry("k"), Entry("l"));
        for (var length = 0; length < body.Length; length++)
            (await SendAsync(body[..length])).IsProblem(400, "bad-request");
        for (var i = 0; i < body.Length; i++)
        {
            var damaged = body.ToArray();
            damaged[i] ^= 1;
            (await SendAsync(damaged)).IsProblem(400, "bad-request");
        }
        Assert.Empty(await BackUpAsync());
    }

    [Fact]
    public async Task The_floor_covers_a_deleted_key_for_the_store_and_for_an_application()
    {
        for (var i = 0; i < 3; i++) await PutAsync("/k", "1");
        (await Node.SendAsync("DELETE", "/k")).Is(204);
        foreach (var target in new[] { "/_/backup?floor", "/_/apps/shop/_/backup?floor=true&limit=1" })
            Assert.Equal([new BackupItem.Floor(4)], BackupCodec.ReadAll((await GetAsync(target)).Is(200).Body));
        (await GetAsync("/_/backup?floor=4")).IsProblem(400, "bad-request");
    }

    /// <summary>No later reader could show it.</summary>
    [Fact]
    public async Task An_expiry_beyond_the_calendar_is_refused()
    {
        var last = DateTimeOffset.MaxValue.ToUnixTimeMilliseconds();
        await RestoreAsync("""{"restored":1,"existing":0,"expired":0}""", Entry("k") with { ExpiresAt = last });
        (await SendAsync(Bytes(Entry("l") with { ExpiresAt = last + 1 }))).IsProblem(400, "bad-request");
        (await GetAsync("/l")).Is(404);
    }

    [Fact]
    public async Task A_restore_without_an_idempotency_key_is_refused() =>
        Assert.Contains(
            "Idempotency-Key",
            (await Node.SendAsync("POST", "/_/restore", Bytes(Bytes(Entry("k")), Value.Binary)))
                .IsProblem(400, "bad-request"));

    [Fact]
    public async Task The_pages_of_a_snapshot_show_one_instant_with_the_keys_of_applications_last()
    {
        foreach (var key in new[] { "/_/apps/shop/k", "/a", "/z" }) await PutAsync(key, "1");
        var (keys, target) = (new List<string>(), "/_/backup?snapshot&limit=1");
        for (var cursor = ""; cursor is not null;)
        {
            var items = BackupCodec.ReadAll((await GetAsync($"{target}&cursor={cursor}")).Is(200).Body);
            keys.AddRange(items.OfType<BackupItem.Entry>().Select(entry => entry.Key.Text));
            cursor = Assert.IsType<BackupItem.SnapshotEnd>(items[^1]).Cursor;
            await PutAsync("/zz", "1");
        }
        Assert.Equal(["a", "z", "_/apps/shop/k"], keys);
        var own = BackupCodec.ReadAll((await GetAsync("/_/apps/shop/_/backup?snapshot")).Is(200).Body);
        Assert.Equal("k", Assert.Single(own.OfType<BackupItem.Entry>()).Key.Text);
        (await GetAsync($"{target}&cursor={new SnapshotCursor(99, 2, false, "")}")).IsProblem(409, "no-snapshot");
    }

    [Theory]
    [InlineData("cursor=YQ")]
    [InlineData("reverse=true")]
    [InlineData("limit=0")]
    [InlineData("prefix=_/membership/")]
    public async Task A_snapshot_refuses_what_it_cannot_do(string query) =>
        (await GetAsync($"/_/backup?snapshot&{query}")).IsProblem(400, "bad-request");

    [Fact]
    public void Any_text_is_a_cursor_that_prints_the_same_bytes_or_is_none()
    {
        var (random, parsed) = (new Random(1), 0);
        var valid = $"{new SnapshotCursor(long.MaxValue, 6, true, "é\0")}";
        for (var i = 0; i < 5000; i++)
        {
            var text = valid[..random.Next(valid.Length + 1)].ToCharArray();
            if (text.Length > 0) text[random.Next(text.Length)] = "Az09-_=%é "[random.Next(10)];
            if (SnapshotCursor.Parse(new(text)) is not { } cursor) continue;
            Assert.Equal(cursor, SnapshotCursor.Parse($"{cursor}"));
            parsed++;
        }
        Assert.InRange(parsed, 1, 4000);
    }

    private static BackupItem.Entry Entry(string key) => new(Key.From(key), Values[0], 1, 0);

    private static byte[] Bytes(params BackupItem.Entry[] entries)
    {
        var records = new ArrayBufferWriter<byte>();
        var totals = new BackupTotals();
        foreach (var entry in entries)
        {
            BackupCodec.Write(records, entry);
            totals = totals.With(entry);
        }
        BackupCodec.Write(records, new BackupItem.End(totals, 1));
        return records.WrittenSpan.ToArray();
    }

    private Task<ApiAnswer> SendAsync(byte[] body) =>
        Node.SendAsync("POST", "/_/restore", Bytes(body, Value.Binary), Id);

    private async Task RestoreAsync(string answer, params BackupItem.Entry[] entries) =>
        Assert.Equal(answer, (await SendAsync(Bytes(entries))).Is(200).Text);

    private async Task<List<BackupItem.Entry>> BackUpAsync()
    {
        var found = new List<BackupItem.Entry>();
        for (var (target, isWhole) = ("/_/backup?limit=2", false); !isWhole;)
        {
            var items = BackupCodec.ReadAll((await GetAsync(target)).Is(200).Body);
            found.AddRange(items.OfType<BackupItem.Entry>());
            isWhole = items[^1] is BackupItem.End;
            if (items[^1] is BackupItem.More more) target = "/_/backup?limit=2&cursor=" + more.Cursor;
        }
        return found;
    }
}
