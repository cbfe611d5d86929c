using OrleansKv.Api.Tests.Support;

namespace OrleansKv.Api.Tests;

/// <summary>The less common forms of requests and responses that the manual describes.</summary>
public sealed class AlternativeSpellingTests : ApiTest
{
    private const string InAMinute = "2030-01-01T00:01:00Z";

    [Fact]
    public async Task The_header_Ttl_counts_for_a_put_an_increment_and_a_touch()
    {
        (await PutAsync("/bytes", Text("x"), ("Ttl", "60"))).Is(201);
        (await PutAsync("/json", "1", ("Ttl", "60"))).Is(201);
        (await PostAsync("/counter?op=increment", ("Ttl", "60"))).Is(201);
        (await PutAsync("/touched", "1")).Is(201);
        (await PostAsync("/touched?op=touch", ("Ttl", "60"))).Is(200);
        foreach (var key in new[] { "/bytes", "/json", "/counter", "/touched" })
            Assert.Equal(InAMinute, await ExpiryAsync(key));
        Assert.Contains("header Ttl", (await PutAsync("/k", "1", ("Ttl", "soon"))).IsProblem(400, "bad-request"));
    }

    [Theory]
    [InlineData("/k", """{"value":1,"ttl":60}""", InAMinute)]
    [InlineData("/k", """{"ttl":6e1,"value":1}""", InAMinute)]
    [InlineData("/k", """{"value":1,"ttl":null}""", null)]
    [InlineData("/k?ttl=60", """{"value":1,"ttl":null}""", InAMinute)]
    public async Task A_ttl_may_be_beside_the_value(string target, string body, string? expiry)
    {
        (await PutAsync(target, Json(body))).Is(201);
        Assert.Equal(expiry, await ExpiryAsync("/k"));
        Assert.Equal("1", (await GetAsync("/k?raw")).Text);
    }

    [Theory]
    [InlineData("")]
    [InlineData("\\\"")]
    public async Task A_batch_takes_a_revision_as_text_and_none_as_a_ttl(string quote)
    {
        var revision = (await PutAsync("/k?ttl=60", "1")).Json.GetProperty("revision").GetInt64();
        var touch = $$"""{"op":"touch","key":"k","ttl":"none","ifMatch":"{{quote}}{{revision}}{{quote}}"}""";
        var answer = await Node.SendAsync("POST", "/_/batch", Json($$"""{"operations":[{{touch}},{{touch}}]}"""));
        var results = answer.Is(200).Json.GetProperty("results").EnumerateArray();
        Assert.Equal([200, 412], results.Select(result => result.GetProperty("status").GetInt32()));
        Assert.Null(await ExpiryAsync("/k"));
    }

    [Theory]
    [InlineData("up", "orleans")]
    [InlineData("down", "orleans")]
    [InlineData("none", "standalone")]
    public async Task The_status_has_a_mode(string silo, string mode)
    {
        View.Status = View.Status with { Silo = silo };
        Assert.Equal(mode, (await GetAsync("/_/cluster")).Is(200).Json.GetProperty("mode").GetString());
    }

    private Task<ApiAnswer> PostAsync(string target, params (string, string)[] headers) =>
        Node.SendAsync("POST", target, null, headers);

    private async Task<string?> ExpiryAsync(string key) =>
        (await GetAsync(key)).Is(200).Json.TryGetProperty("expiresAt", out var at) ? at.GetString() : null;
}
