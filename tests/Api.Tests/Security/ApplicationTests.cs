using OrleansKv.Api.Tests.Support;

namespace OrleansKv.Api.Tests.Security;

/// <remarks>docs/http.md, Applications; docs/internals/protocol/deletion.md, R61.</remarks>
public sealed class ApplicationTests : SecuredTest
{
    private const string Shop = "/_/apps/shop";

    [Fact]
    public async Task Each_application_has_keys_of_its_own_which_a_clear_leaves_alone()
    {
        foreach (var (at, value) in new[] { ("", 1), (Shop, 2), (Shop + "-x", 3), (Shop + "0", 4) })
            (await PutAsync("writer", at + "/k", value)).Is(201);
        Assert.Equal("""{"key":"k","value":2,"revision":1}""", (await SendAsync("reader", "GET", Shop + "/k")).Text);
        foreach (var at in new[] { "", Shop })
            Assert.StartsWith(
                """{"keys":[{"key":"k","revision":1}],""", (await SendAsync("reader", "GET", at + "/_/keys")).Text);

        (await SendAsync("admin", "POST", "/clear")).Is(204);
        (await SendAsync("admin", "POST", Shop + "/clear")).Is(400);
        (await SendAsync("reader", "GET", "/k")).Is(404);
        (await SendAsync("reader", "GET", Shop + "/_/key?name=k")).Is(200);
        Assert.Equal(
            """{"applications":["shop-x","shop","shop0"]}""", (await SendAsync("reader", "GET", "/_/apps")).Text);
    }

    [Theory]
    [InlineData("/_/key?name=_/apps/shop/k", 404)]
    [InlineData("/_/keys?prefix=_/apps/", 400)]
    [InlineData("/_/watch?prefix=_/apps/shop/", 400)]
    [InlineData("/_/apps/shop", 404)]
    [InlineData("/_/apps/../tokens", 404)]
    [InlineData("/_/apps//k", 404)]
    [InlineData("/_/apps/shop/_/tokens", 404)]
    [InlineData("/_/apps/shop/_/apps/shop/k", 404)]
    public async Task No_other_spelling_reaches_them_or_leaves_them(string target, int status)
    {
        (await PutAsync("writer", Shop + "/k", 1)).Is(201);
        (await SendAsync("admin", "GET", target)).Is(status);
    }

    [Fact]
    public async Task A_key_has_900_bytes_whatever_the_name_and_a_longer_prefix_finds_nothing()
    {
        var (at, longest) = ("/_/apps/" + new string('a', 63), new string('k', 900));
        (await PutAsync("writer", $"{at}/{longest}", 1)).Is(201);
        Assert.Contains("at most 900 bytes", (await PutAsync("writer", $"{Shop}/{longest}k", 1)).Is(413).Text);
        Assert.Contains(longest, (await SendAsync("reader", "GET", $"{at}/_/keys?prefix={longest}")).Text);
        var none = await SendAsync("reader", "GET", $"{at}/_/keys?prefix={new string('k', 1024)}");
        Assert.StartsWith("""{"keys":[],""", none.Text);
    }

    [Fact]
    public async Task A_token_of_an_application_reaches_nothing_else()
    {
        await CreateAsync("shop", "\"application\":\"shop\"");
        (await PutAsync("shop", Shop + "/k", 1)).Is(201);
        (await SendAsync("shop", "GET", Shop + "/_/keys")).Is(200);
        string[] others =
            ["/k", "/_/keys", "/_/apps", "/_/tokens", "/_/apps/shop2/k", "/_/key?name=_/apps/shop/k", "/_/watch"];
        foreach (var target in others) (await SendAsync("shop", "GET", target)).Is(403);
        const string Batch = """{"operations":[{"op":"get","key":"k"}]}""";
        Assert.Contains("\"status\":200", (await SendAsync("shop", "POST", Shop + "/_/batch", Json(Batch))).Text);
        Assert.Contains("\"status\":403", (await SendAsync("shop", "POST", "/_/batch", Json(Batch))).Text);
    }

    [Fact]
    public async Task A_prefix_holds_either_for_ordinary_keys_or_within_one_application()
    {
        await CreateAsync("low", "\"prefixes\":[\"_\"]");
        await CreateAsync("carts", "\"application\":\"shop\",\"prefixes\":[\"cart/\"]");
        (await PutAsync("low", "/_k", 1)).Is(201);
        (await PutAsync("low", Shop + "/_k", 1)).Is(403);
        (await PutAsync("carts", Shop + "/cart/1", 1)).Is(201);
        (await PutAsync("carts", Shop + "/k", 1)).Is(403);
        (await PutAsync("carts", "/cart/1", 1)).Is(403);
    }

    private Task<ApiAnswer> PutAsync(string token, string target, int value) =>
        SendAsync(token, "PUT", target, Json($$"""{"value":{{value}}}"""));

    private async Task CreateAsync(string name, string limits) => (await SendAsync(
        "admin", "POST", "/_/tokens",
        Json($$"""{"name":"{{name}}","hash":"{{TokenTable.HashOf(name)}}","role":"write",{{limits}}}"""))).Is(201);
}
