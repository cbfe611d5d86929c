using OrleansKv.Api.Tests.Support;
using OrleansKv.Backups;

namespace OrleansKv.Api.Tests;

/// <summary>The parameters and cursors of GET /_/keys?consistency=snapshot.</summary>
public sealed class SnapshotListingTests : ApiTest
{
    [Theory]
    [InlineData("/_/keys?consistency=local")]
    [InlineData("/_/keys?consistency=")]
    [InlineData("/_/keys?consistency=snapshot&next=true")]
    [InlineData("/_/keys?consistency=snapshot&cursor=YQ")]
    [InlineData("/_/keys?consistency=snapshot&prefix=_/membership/")]
    [InlineData("/_/backup?consistency=snapshot&histories")]
    [InlineData("/_/backup?consistency=snapshot&snapshot")]
    [InlineData("/k?consistency=snapshot")]
    public async Task A_request_that_a_snapshot_cannot_serve_is_rejected(string target) =>
        (await GetAsync(target)).IsProblem(400, "bad-request");

    [Fact]
    public async Task A_cursor_works_only_with_the_query_that_it_came_from()
    {
        var cursor = new ListingCursor(99, 6, "a\0").ToText(new("", null, 1));
        (await GetAsync($"/_/keys?consistency=snapshot&limit=7&cursor={cursor}")).IsProblem(409, "no-snapshot");
        foreach (var other in new[] { "prefix=a", "from=a", "to=b", "reverse=true" })
            (await GetAsync($"/_/keys?consistency=snapshot&{other}&cursor={cursor}")).IsProblem(400, "bad-request");
        (await GetAsync($"/_/keys?cursor={cursor}")).IsProblem(400, "bad-request");
    }

    [Fact]
    public void A_cursor_that_is_changed_or_truncated_is_not_valid()
    {
        var (random, query) = (new Random(1), new ListQuery("é", null, 1));
        for (var i = 0; i < 2000; i++)
        {
            var cursor = new ListingCursor(random.NextInt64(1, long.MaxValue), 6, $"é{random.Next()}\0");
            var text = cursor.ToText(query);
            Assert.Equal(cursor, ListingCursor.Parse(text, query));
            Assert.False(Listing.Cursor.TryParse(text, out _));
            var at = random.Next(text.Length);
            var changed = $"{text[..at]}{"Az09-_=%é "[random.Next(10)]}{text[(at + 1)..]}";
            Assert.Equal(changed == text ? cursor : null, ListingCursor.Parse(changed, query));
            Assert.Null(ListingCursor.Parse(text[..at], query));
        }
    }
}
