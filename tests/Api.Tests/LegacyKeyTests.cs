using OrleansKv.Api.Tests.Support;

namespace OrleansKv.Api.Tests;

/// <summary>Keys that Orleans clients wrote before the prefix "_/" was reserved.</summary>
public sealed class LegacyKeyTests : ApiTest
{
    private const string Named = "/_/key?name=_/cluster";

    private protected override IKeyValueStore CreateStore()
    {
        var (store, id) = (base.CreateStore(), 0UL);
        foreach (var name in new[] { "_/cluster", "_/mine", "_/tokens", "z" })
        {
            Assert.True(Key.TryCreateAny(name, out var key, out _));
            var change = Change.Set(new(1, ++id), Value.FromText("old"));
            Assert.True(store.ChangeAsync(key, change, default).AsTask().IsCompleted);
        }
        return store;
    }

    [Theory]
    [InlineData(Named, "no-such-key")]
    [InlineData("/_/mine", "reserved")]
    public async Task It_is_read_and_deleted_and_never_written(string target, string absent)
    {
        (await PutAsync(target, "1")).IsProblem(404, "reserved");
        Assert.Equal("old", (await GetAsync(target)).Is(200).Json.GetProperty("value").GetString());
        (await DeleteAsync(target)).Is(204);
        (await GetAsync(target)).IsProblem(404, absent);
    }

    [Fact]
    public async Task A_batch_reads_and_deletes_it_and_nothing_else()
    {
        var answer = await Node.SendAsync("POST", "/_/batch", Json("""
            {"operations":[{"op":"get","key":"_/mine"},{"op":"touch","key":"_/mine","ttl":1},
            {"op":"increment","key":"_/new"},{"op":"delete","key":"_/mine"},{"op":"delete","key":"_/tokens"}]}
            """));
        var results = answer.Is(200).Json.GetProperty("results").EnumerateArray();
        Assert.Equal([200, 404, 404, 204, 404], results.Select(result => result.GetProperty("status").GetInt32()));
    }

    [Fact]
    public async Task A_listing_continues_after_it()
    {
        var listed = new List<string?>();
        for (var cursor = ""; cursor is not null;)
        {
            var page = (await GetAsync($"/_/keys?limit=1&cursor={cursor}")).Is(200).Json;
            listed.Add(page.GetProperty("keys")[0].GetProperty("key").GetString());
            cursor = page.GetProperty("cursor").GetString();
        }
        Assert.Equal(["_/cluster", "_/mine", "z"], listed);
    }

    [Fact]
    public async Task An_application_has_none() =>
        (await GetAsync("/_/apps/shop/_/key?name=_/mine")).IsProblem(404, "reserved");
}
