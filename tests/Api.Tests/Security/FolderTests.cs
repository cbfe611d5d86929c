using System.Text.Json;

namespace OrleansKv.Api.Tests.Security;

public sealed class FolderTests : SecuredTest
{
    [Fact]
    public async Task A_delete_reaches_only_what_it_names_and_its_token_covers()
    {
        foreach (var key in new[] { "/app/1", "/b", "/_/apps/shop/app/1" })
            await SendAsync("admin", "PUT", key, Json("""{"value":1}"""));
        foreach (var query in new[] { "prefix=ap", "from=app/&to=c" })
            (await SendAsync("app-writer", "POST", $"/_/delete?{query}")).Is(403);
        (await SendAsync("reader", "POST", "/_/delete?prefix=app/")).Is(403);
        string[] mistakes = ["", "prefix=", "to=c", "prefix=b&to=", "prefix=b&dryRun", "prefix=b&cursor=x.%C3%A9"];
        foreach (var query in mistakes) (await SendAsync("admin", "POST", $"/_/delete?{query}")).Is(400);
        Assert.NotEqual(200, (await SendAsync("admin", "POST", "/_/delete?prefix=_/apps/")).Status);
        Assert.Equal(0, await DeleteAsync("admin", "prefix=_"));
        Assert.Equal(1, await DeleteAsync("app-writer", "prefix=app/&from=A&to=z"));
        Assert.Contains("Requested by token app-writer: a delete with prefix=app%2F from=A to=z", Node.Log.Audit);
        foreach (var key in new[] { "/b", "/_/apps/shop/app/1" }) (await SendAsync("admin", "GET", key)).Is(200);
    }

    [Fact]
    public async Task The_parameters_of_other_stores_lead_to_the_paths_of_this_one()
    {
        Assert.Contains("POST /_/delete?prefix=", (await SendAsync("admin", "DELETE", "/d/?recurse")).Is(400).Text);
        Assert.Contains("GET /_/folder", (await SendAsync("admin", "GET", "/_/keys?separator=/")).Is(400).Text);
    }

    [Fact]
    public async Task Only_admins_see_the_busiest_keys_and_only_recent_ones()
    {
        var gets = string.Join(',', Enumerable.Repeat("""{"op":"get","key":"hot"}""", 900));
        (await SendAsync("admin", "POST", "/_/apps/shop/_/batch", Json($$"""{"operations":[{{gets}}]}"""))).Is(200);
        var hot = Assert.Single((await BusyAsync("admin")).EnumerateArray());
        Assert.Equal("shop hot", $"{hot.GetProperty("application")} {hot.GetProperty("key")}");
        Assert.InRange(hot.GetProperty("readsPerSecond").GetDouble(), 20, 180);
        Assert.Equal(JsonValueKind.Null, (await BusyAsync("writer")).ValueKind);
        Time.Advance(TimeSpan.FromSeconds(11));
        Assert.Empty((await BusyAsync("admin")).EnumerateArray());
    }

    private async Task<int> DeleteAsync(string token, string query) =>
        (await SendAsync(token, "POST", $"/_/delete?{query}")).Is(200).Json.GetProperty("deleted").GetInt32();

    private async Task<JsonElement> BusyAsync(string token) =>
        (await SendAsync(token, "GET", "/_/cluster")).Json.GetProperty("busyKeys");
}
