using OrleansKv.Api.Tests.Support;

namespace OrleansKv.Api.Tests;

/// <summary>What guards a change is honored or refused, and never dropped.</summary>
/// <remarks>docs/http.md, Conditions.</remarks>
public sealed class SafeguardTests : ApiTest
{
    [Theory]
    [InlineData("PUT", "/k?ifNoneMatch=*", 412)]
    [InlineData("PUT", "/k?ifNoneMatch=%2A", 412)]
    [InlineData("PUT", "/k?ifMatch=7", 412)]
    [InlineData("PUT", "/k?ifMatch=%227%22", 412)]
    [InlineData("PUT", "/k?ifMatch=value:2", 412)]
    [InlineData("PUT", "/_/key?name=k&ifMatch=7", 412)]
    [InlineData("DELETE", "/k?ifMatch=7", 412)]
    [InlineData("POST", "/k?op=increment&ifNoneMatch=*", 412)]
    [InlineData("POST", "/k?op=getdel&ifMatch=7", 412)]
    [InlineData("PUT", "/k?ifMatch=", 400)]
    [InlineData("PUT", "/k?ifNoneMatch=1", 400)]
    [InlineData("PUT", "/k?ifMatch=1&ifNoneMatch=*", 400)]
    [InlineData("PUT", "/k?ifMatch=1&ifMatch=1", 400)]
    [InlineData("DELETE", "/k?ifNoneMatch=*", 400)]
    [InlineData("PUT", "/k?expiresAt=tomorrow", 400)]
    [InlineData("PUT", "/k?expiresAt=2100-01-01T00:00:00Z&ttl=5", 400)]
    public async Task A_condition_in_the_query_keeps_the_key(string method, string target, int status)
    {
        await PutAsync("/k", "1");
        (await SendAsync(method, target)).Is(status);
        Assert.Equal("\"1\"", (await GetAsync("/k")).ETag);
    }

    [Theory]
    [InlineData("PUT", "/k?cas=0", "cas")]
    [InlineData("DELETE", "/k?cas=7", "cas")]
    [InlineData("PUT", "/k?prevExist=false", "prevExist")]
    [InlineData("PUT", "/k?prevValue=2", "prevValue")]
    [InlineData("DELETE", "/k?prevIndex=7", "prevIndex")]
    [InlineData("PUT", "/k?acquire=s", "acquire")]
    [InlineData("PUT", "/k?release=s", "release")]
    [InlineData("PUT", "/k?_ttl=60", "_ttl")]
    [InlineData("DELETE", "/k?recurse", "recurse")]
    [InlineData("DELETE", "/k?recursive=true", "recursive")]
    [InlineData("DELETE", "/k?rev=7", "rev")]
    [InlineData("GET", "/k?range_end=l", "range_end")]
    [InlineData("GET", "/k?revision=1", "revision")]
    [InlineData("GET", "/_/keys?revision=1", "revision")]
    [InlineData("GET", "/_/watch?start_revision=1", "start_revision")]
    [InlineData("PUT", "/k?if-none-match=*", "if-none-match")]
    [InlineData("PUT", "/k?If_Match=7", "If_Match")]
    [InlineData("PUT", "/k?expires_at=2100-01-01T00:00:00Z", "expires_at")]
    [InlineData("POST", "/k?op=increment&expiresAt=2100-01-01T00:00:00Z", "expiresAt")]
    [InlineData("POST", "/k?op=increment&BY=5", "BY")]
    [InlineData("POST", "/_/batch?ifMatch=7", "ifMatch")]
    public async Task One_that_would_be_ignored_is_refused_by_its_name(string method, string target, string name)
    {
        await PutAsync("/k", "1");
        Assert.Contains($"'{name}'", (await SendAsync(method, target)).IsProblem(400, "bad-request"));
        Assert.Equal("\"1\"", (await GetAsync("/k")).ETag);
    }

    [Theory]
    [InlineData("PUT", "/k?ifMatch=1", 200)]
    [InlineData("PUT", "/k?ifMatch=*", 200)]
    [InlineData("PUT", "/k?ifMatch=value:1", 200)]
    [InlineData("PUT", "/new?ifNoneMatch=*", 201)]
    [InlineData("DELETE", "/k?ifMatch=1", 204)]
    [InlineData("PUT", "/k?_=1699&cache=no&casual&dc=eu&flags=4&ttls=1&by=me", 200)]
    [InlineData("GET", "/k?rev=0&recursive=false", 200)]
    [InlineData("DELETE", "/k?TTL=5", 204)]
    [InlineData("GET", "/k?cas=7&TTL=5&ifMatch=7", 200)]
    public async Task A_condition_that_holds_and_any_other_parameter_are_harmless(
        string method, string target, int status)
    {
        await PutAsync("/k", "1");
        (await SendAsync(method, target)).Is(status);
    }

    [Fact]
    public async Task A_header_and_the_query_must_agree()
    {
        await PutAsync("/k", "1");
        (await PutAsync("/k?ifMatch=7", "2", ("If-Match", "\"1\""))).Is(400);
        (await PutAsync("/k?ifMatch=1", "2", ("If-Match", "\"1\""))).Is(200);
    }

    [Fact]
    public async Task A_time_of_expiry_and_an_idempotency_key_are_honored_in_the_query()
    {
        (await PutAsync("/k?expiresAt=2100-01-01T00:00:00Z", "1")).Is(201);
        Assert.Equal(
            new DateTimeOffset(2100, 1, 1, 0, 0, 0, default),
            (await GetAsync("/k")).Json.GetProperty("expiresAt").GetDateTimeOffset());
        await SendAsync("POST", "/k?op=increment&idempotencyKey=a");
        await Node.SendAsync("POST", "/k?op=increment", null, ("Idempotency-Key", "a"));
        Assert.Equal(2, (await GetAsync("/k")).Json.GetProperty("value").GetInt32());
    }

    [Fact]
    public async Task A_time_to_live_is_honored_in_any_case_but_only_once()
    {
        (await PutAsync("/k?TTL=60", "1")).Is(201);
        Assert.NotNull((await GetAsync("/k")).Json.GetProperty("expiresAt").GetString());
        (await PutAsync("/k?TTL=60&ttl=5", "1")).Is(400);
    }

    private Task<Answer> SendAsync(string method, string target) =>
        method == "PUT" ? PutAsync(target, "2") : Node.SendAsync(method, target);
}
