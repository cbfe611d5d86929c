using OrleansKv.Client;

namespace OrleansKv.Engine.Tests.FrontEnds;

/// <summary>Snapshot listings through the .NET clients, against a real replica (rules R200 to R204).</summary>
[Collection(nameof(FrontEndNode)), Tier(2)]
public sealed class SnapshotFrontEndTests(FrontEndNode node)
{
    public static TheoryData<string> FrontEnds => ["HTTP", "Orleans", "embedded"];

    [Theory, MemberData(nameof(FrontEnds))]
    public async Task Later_pages_show_the_instant_of_the_first_in_either_direction(string frontEnd)
    {
        var client = ClientOf(frontEnd);
        foreach (var descending in new[] { false, true })
        {
            var range = await FillAsync(client, $"snap/{frontEnd}/{descending}/") with { Descending = descending };
            var query = ListQuery.Of(range with { From = range.Prefix + "b" }, 1);
            var page = await client.ListPageAsync(query, values: true);
            await client.SetStringAsync(range.Prefix + "cc", "new");
            await client.SetStringAsync(range.Prefix + "c", "changed");
            await client.DeleteAsync(range.Prefix + "d");
            var entries = page.Entries.ToList();
            for (; page.Cursor is not null; entries.AddRange(page.Entries))
                page = await client.ListPageAsync(query with { After = page.Cursor }, values: true);

            var expected = (descending ? "edcb" : "bcde").Select(c => (range.Prefix + c, Value.FromText($"{c}")));
            Assert.Equal(expected, entries.Select(entry => (entry.Key, entry.Value)));
            Assert.Equal(5, await client.CountAsync(range with { Descending = false }));
            Assert.Equal(2, await client.ListRangeAsync(range, limit: 2).CountAsync());
        }
    }

    [Theory, MemberData(nameof(FrontEnds))]
    public async Task A_page_is_filled_across_deleted_keys_and_shows_expiries(string frontEnd)
    {
        var client = ClientOf(frontEnd);
        var range = await FillAsync(client, $"snap-deleted/{frontEnd}/");
        foreach (var name in "abc") await client.DeleteAsync(range.Prefix + name);
        await client.TouchAsync(range.Prefix + "d", TimeSpan.FromHours(1));
        var page = await client.ListPageAsync(ListQuery.Of(range, 2), values: true);
        Assert.Equal((await client.ListPageAsync(new(range.Prefix, null, 2), values: true)).Entries, page.Entries);
        Assert.NotNull(page.Entries[0].ExpiresAt);
    }

    [Theory, MemberData(nameof(FrontEnds))]
    public async Task An_expired_cursor_is_refused_by_its_type(string frontEnd)
    {
        var client = ClientOf(frontEnd);
        var query = ListQuery.Of(await FillAsync(client, $"snap-expired/{frontEnd}/"), 1);
        var cursor = (await client.ListPageAsync(query)).Cursor;
        node.ExpireSnapshots();
        var refused = await Assert.ThrowsAsync<RequestRefusedException>(
            () => client.ListPageAsync(query with { After = cursor }));
        Assert.Equal((409, "no-snapshot"), (refused.Status, refused.Type));
        Assert.Contains("Start the listing again", refused.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_last_page_can_be_requested_again()
    {
        var client = ClientOf("HTTP");
        var query = ListQuery.Of(await FillAsync(client, "snap-again/"), 3);
        query = query with { After = (await client.ListPageAsync(query)).Cursor };
        var last = await client.ListPageAsync(query);
        Assert.Null(last.Cursor);
        Assert.Equal(last.Entries, (await client.ListPageAsync(query)).Entries);
    }

    [Fact]
    public async Task A_cursor_gives_a_token_nothing_outside_its_prefixes()
    {
        var admin = ClientOf("HTTP");
        var limited = ((ClientFrontEnd)node.Open("HTTP", FrontEndNode.Limited)).Client;
        var others = ListQuery.Of(await FillAsync(admin, "snap-others/"), 1);
        var own = await FillAsync(limited, "mine/snap/");
        Assert.Equal(5, await limited.CountAsync(own));
        var cursor = (await admin.ListPageAsync(others)).Cursor;
        Assert.Equal(403, await StatusOfAsync(others));
        Assert.Equal(403, await StatusOfAsync(others with { After = cursor }));
        Assert.Equal(400, await StatusOfAsync(ListQuery.Of(own, 9) with { After = cursor }));

        // The checksum is no secret, so a caller can make a valid cursor with any position.
        var moved = Backups.ListingCursor.Parse(cursor!, others)! with { Bound = "a" };
        var query = ListQuery.Of(own, 9);
        var page = await limited.ListPageAsync(query with { After = moved.ToText(query) });
        Assert.Equal("abcde".Select(name => own.Prefix + name), page.Entries.Select(entry => entry.Key));

        async Task<int> StatusOfAsync(ListQuery asked) =>
            (await Assert.ThrowsAsync<RequestRefusedException>(() => limited.ListPageAsync(asked))).Status;
    }

    [Theory, MemberData(nameof(FrontEnds))]
    public async Task Calls_that_cannot_use_a_snapshot_reject_it(string frontEnd)
    {
        var client = ClientOf(frontEnd);
        var range = await FillAsync(client, $"snap-rejected/{frontEnd}/");
        var options = new ReadOptions { Consistency = Consistency.Snapshot };
        await Assert.ThrowsAsync<ArgumentException>(() => client.TakeAsync(range));
        await Assert.ThrowsAsync<ArgumentException>(() => client.DeleteRangeAsync(range));
        await Assert.ThrowsAsync<ArgumentException>(() => client.GetManyAsync([range.Prefix + "a"], options));
        await Assert.ThrowsAsync<ArgumentException>(
            () => client.CountAsync(range with { Consistency = Consistency.Local }));
        Assert.Equal(5, await client.CountAsync(range));
    }

    /// <summary>Sets the keys a to e below a prefix to their names, and returns their range as a snapshot.</summary>
    private static async Task<KeyRange> FillAsync(IKeyValueClient client, string prefix)
    {
        foreach (var name in "abcde") await client.SetStringAsync(prefix + name, $"{name}");
        return new() { Prefix = prefix, Consistency = Consistency.Snapshot };
    }

    private IKeyValueClient ClientOf(string frontEnd) => ((ClientFrontEnd)node.Open(frontEnd)).Client;
}
