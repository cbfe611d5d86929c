using OrleansKv.Api.Tests.Support;

namespace OrleansKv.Api.Tests.Security;

/// <summary>Tokens are created, checked without a read for each request, and revoked within the stated time.</summary>
/// <remarks>docs/http.md, Tokens.</remarks>
public sealed class TokenTests : SecuredTest
{
    [Theory]
    [InlineData("Bearer wrong")]
    [InlineData("Bearer ")]
    [InlineData("Bearer")]
    [InlineData("Basic YTpi")]
    [InlineData("reader")]
    [InlineData("Bearer reader, Bearer reader")]
    public async Task What_is_not_a_token_is_a_401_that_does_not_repeat_it(string header)
    {
        var answer = await Node.SendAsync("GET", "/k", null, ("Authorization", header));
        answer.IsProblem(401, "wrong-token");
        Assert.Contains("invalid_token", answer.Header("WWW-Authenticate"));
        Assert.DoesNotContain("YTpi", answer.Text);
    }

    [Fact]
    public async Task Without_a_token_the_answer_says_how_to_authenticate()
    {
        var answer = await Node.SendAsync("GET", "/k");
        answer.IsProblem(401, "no-token");
        Assert.StartsWith("Bearer ", answer.Header("WWW-Authenticate"));
    }

    [Fact]
    public async Task Checking_a_token_costs_no_read()
    {
        await SendAsync("reader", "GET", "/k");
        var reads = Settings.Reads;
        for (var i = 0; i < 20; i++) await SendAsync("reader", "GET", "/k");
        Assert.Equal(reads, Settings.Reads);
    }

    [Fact]
    public async Task After_five_seconds_the_tokens_are_read_again_while_the_old_ones_are_used()
    {
        await SendAsync("reader", "GET", "/k");
        var reads = Settings.Reads;
        Time.Advance(AccessControl.RecheckInterval);
        Assert.Equal(404, (await SendAsync("reader", "GET", "/k")).Status);
        Assert.Equal(reads, Settings.Reads);
        Settings.IsDown = true;
        Time.Advance(TimeSpan.FromMilliseconds(1));
        Assert.Equal(404, (await SendAsync("reader", "GET", "/k")).Status);
        await Poll.UntilAsync("the tokens are read", () => Settings.Reads > reads);
    }

    [Fact]
    public async Task Wrong_tokens_cause_one_read_a_second_at_most()
    {
        await SendAsync("reader", "GET", "/k");
        Time.Advance(TimeSpan.FromSeconds(2));
        var reads = Settings.Reads;
        await Task.WhenAll(Enumerable.Range(0, 50).Select(i => SendAsync($"wrong{i}", "GET", "/k")));
        for (var i = 0; i < 10; i++) await SendAsync($"other{i}", "GET", "/k");
        Assert.Equal(reads + 1, Settings.Reads);
    }

    [Fact]
    public async Task A_token_that_was_created_at_another_node_is_accepted_at_once()
    {
        Assert.Equal(401, (await SendAsync("new", "GET", "/k")).Status);
        Settings.Add(("new", Role.Read, []));
        Time.Advance(TimeSpan.FromSeconds(1.1));
        Assert.Equal(404, (await SendAsync("new", "GET", "/k")).Status);
    }

    [Fact]
    public async Task A_token_that_was_revoked_at_another_node_is_refused_after_ten_seconds()
    {
        await using var other = await ApiNode.StartAsync(
            new MemoryStore(Time), new FixedView(), Time, system: Settings);
        Assert.Equal(404, (await SendAsync("reader", "GET", "/k")).Status);
        (await other.SendAsync("DELETE", "/_/tokens?name=reader", null, ("Authorization", "Bearer admin"))).Is(204);
        Time.Advance(TokenCache.MaxAge + TimeSpan.FromMilliseconds(1));
        Assert.Equal(401, (await SendAsync("reader", "GET", "/k")).Status);
    }

    [Fact]
    public async Task Without_a_majority_tokens_are_accepted_for_ten_seconds_and_then_cannot_be_checked()
    {
        Assert.Equal(404, (await SendAsync("reader", "GET", "/k")).Status);
        Settings.IsDown = true;
        Time.Advance(TokenCache.MaxAge - TimeSpan.FromMilliseconds(1));
        Assert.Equal(404, (await SendAsync("reader", "GET", "/k")).Status);
        Time.Advance(TimeSpan.FromMilliseconds(2));
        var answer = await SendAsync("reader", "GET", "/_/keys");
        answer.IsProblem(503, "unavailable");
        Assert.NotNull(answer.Header("Retry-After"));
    }

    [Fact]
    public async Task An_open_watch_ends_when_its_token_is_revoked()
    {
        using var open = await Node.OpenAsync("/_/watch", ("Authorization", "Bearer reader"));
        Assert.True(open.IsSuccessStatusCode);
        (await SendAsync("admin", "DELETE", "/_/tokens?name=reader")).Is(204);
        Time.Advance(TokenCache.MaxAge);
        await Watch.Left.WaitAsync(Poll.Patience);
    }

    [Fact]
    public async Task An_open_watch_ends_when_its_token_was_created_again_without_the_right_to_it()
    {
        using var open = await Node.OpenAsync("/_/watch?prefix=app/", ("Authorization", "Bearer reader"));
        (await SendAsync("admin", "DELETE", "/_/tokens?name=reader")).Is(204);
        (await CreateAsync("reader", """["other/"]""")).Is(201);
        Time.Advance(TokenCache.MaxAge);
        await Watch.Left.WaitAsync(Poll.Patience);
    }

    [Fact]
    public async Task Tokens_are_created_listed_without_secrets_and_revoked()
    {
        (await CreateAsync("web", """["app/"]""")).Is(201);
        Assert.Equal(404, (await SendAsync("web", "GET", "/app/1")).Status);
        Assert.Equal(403, (await SendAsync("web", "GET", "/k")).Status);
        var listed = (await SendAsync("admin", "GET", "/_/tokens")).Is(200).Json.GetProperty("tokens");
        var web = listed.EnumerateArray().Single(token => token.GetProperty("name").GetString() == "web");
        Assert.Equal("read", web.GetProperty("role").GetString());
        (await SendAsync("admin", "DELETE", "/_/tokens?name=web")).Is(204);
        Assert.Equal(401, (await SendAsync("web", "GET", "/app/1")).Status);
        (await SendAsync("admin", "DELETE", "/_/tokens?name=web")).IsProblem(404, "no-such-token");
    }

    [Fact]
    public async Task Two_nodes_that_create_tokens_at_the_same_time_lose_none()
    {
        Settings.BeforeWrite = () => Settings.Add(("fast", Role.Read, []));
        (await CreateAsync("web")).Is(201);
        Assert.Equal(404, (await SendAsync("fast", "GET", "/k")).Status);
        Assert.Equal(404, (await SendAsync("web", "GET", "/k")).Status);
    }

    [Fact]
    public async Task A_name_is_used_once_and_the_number_of_tokens_is_bounded()
    {
        (await CreateAsync("web")).Is(201);
        (await CreateAsync("web")).Is(201); // a retry
        (await CreateAsync("web", secret: "other")).IsProblem(409, "token-exists");
        (await CreateAsync("other", secret: "web")).IsProblem(409, "token-exists");
        (await CreateAsync("web", """["app/"]""")).IsProblem(409, "token-exists");
        (await CreateAsync("web", role: "write")).IsProblem(409, "token-exists");
        var many = Enumerable.Range(0, TokenTable.MaxTokens - 6)
            .Select(i => ($"t{i}", Role.Read, Array.Empty<string>()));
        Settings.Add([.. many]);
        (await CreateAsync("last")).IsProblem(409, "too-many-tokens");
    }

    [Theory]
    [InlineData("[]")]
    [InlineData("null")]
    [InlineData("{}")]
    [InlineData("""{"name":"a b","hash":"HASH","role":"read"}""")]
    [InlineData("""{"name":"a","hash":"secret","role":"read"}""")]
    [InlineData("""{"name":"a","hash":"HASH"}""")]
    [InlineData("""{"name":"a","hash":"HASH","role":"none"}""")]
    [InlineData("""{"name":"a","hash":"HASH","role":"root"}""")]
    [InlineData("""{"name":"a","hash":"HASH","role":7}""")]
    [InlineData("""{"name":"a","hash":"HASH","role":"read","prefixes":[""]}""")]
    [InlineData("""{"name":"a","hash":"HASH","role":"read","prefixes":[null]}""")]
    [InlineData("""{"name":"a","hash":"HASH","role":"admin","prefixes":["app/"]}""")]
    [InlineData("""{"name":"a","hash":"HASH","role":"read","prefix":["app/"]}""")]
    [InlineData("""{"name":"a","hash":"HASH","role":"read","prefixes":["app/"],"prefixes":[]}""")]
    [InlineData("""{"name":"a","hash":"HASH","role":"read","created":"2030-01-01T00:00:00Z"}""")]
    public async Task What_does_not_describe_a_token_is_refused(string body)
    {
        var text = body.Replace("HASH", MemorySystem.HashOf("a"));
        (await SendAsync("admin", "POST", "/_/tokens", Json(text))).IsProblem(400, "bad-request");
    }

    private Task<ApiAnswer> CreateAsync(
        string name, string prefixes = "[]", string? secret = null, string role = "read")
    {
        var hash = MemorySystem.HashOf(secret ?? name);
        return SendAsync(
            "admin", "POST", "/_/tokens",
            Json($$"""{"name":"{{name}}","hash":"{{hash}}","role":"{{role}}","prefixes":{{prefixes}}}"""));
    }
}
