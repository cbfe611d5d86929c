namespace OrleansKv.Api.Tests.Security;

/// <summary>Prefixes that end with a star, and the longest ones.</summary>
/// <remarks>docs/http.md, Tokens.</remarks>
public sealed class PrefixTests : SecuredTest
{
    [Theory]
    [InlineData("app/*", "null", "/app/x", "/other")]
    [InlineData("app/**", "null", "/app/*x", "/app/x")]
    [InlineData("*", "\"shop\"", "/_/apps/shop/x", "/x")]
    public async Task A_new_token_loses_one_star(string prefix, string application, string allowed, string forbidden)
    {
        var created = await SendAsync("admin", "POST", "/_/tokens", Json($$"""
            {"name":"new","hash":"{{MemorySystem.HashOf("new")}}","role":"read","prefixes":["{{prefix}}"],
             "application":{{application}}}
            """));
        Assert.Equal(201, created.Status);
        Assert.Equal(404, (await SendAsync("new", "GET", allowed)).Status);
        Assert.Equal(403, (await SendAsync("new", "GET", forbidden)).Status);
    }

    [Fact]
    public async Task A_stored_token_with_a_star_gains_no_right()
    {
        Settings.Add(("stored", Role.Read, ["app/*"]));
        var answer = await SendAsync("stored", "GET", "/app/x");
        Assert.Equal(403, answer.Status);
        Assert.Contains("literal star", answer.Text);
        Assert.Equal("app/*", answer.Json.GetProperty("prefixes").EnumerateArray().Single().GetString());
    }

    [Fact]
    public async Task A_star_does_not_widen_a_delete_and_the_answer_says_so()
    {
        await SendAsync("writer", "PUT", "/app/x", Json("""{"value":1}"""));
        var answer = await SendAsync("writer", "POST", "/_/delete?prefix=app/*");
        Assert.Contains("not a wildcard", answer.Header("Prefix-Warning"));
        Assert.Equal(200, (await SendAsync("writer", "GET", "/app/x")).Status);
    }

    [Fact]
    public async Task The_longest_range_fits_into_a_request_with_its_cursor()
    {
        var prefix = Uri.EscapeDataString(new string('\u00e9', (Limits.KeyBytes / 2) - 1));
        foreach (var end in "12") await SendAsync("writer", "PUT", $"/{prefix}{end}", Json("""{"value":1}"""));
        var range = $"prefix={prefix}&from={prefix}0&to={prefix}9";
        using var page = System.Text.Json.JsonDocument.Parse(
            (await SendAsync("writer", "GET", $"/_/keys?{range}&limit=1")).Text);
        var cursor = page.RootElement.GetProperty("cursor").GetString();
        Assert.Equal(200, (await SendAsync("writer", "GET", $"/_/keys?{range}&cursor={cursor}")).Status);
        Assert.Contains("\"deleted\":2", (await SendAsync("writer", "POST", $"/_/delete?{range}")).Text);
    }
}
