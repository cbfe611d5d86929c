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
    [InlineData("PUT", "/k?expiration_ttl=60", "expiration_ttl")]
    [InlineData("PUT", "/k?nx", "nx")]
    [InlineData("PUT", "/k?overwrite=false", "overwrite")]
    [InlineData("DELETE", "/k?version=0", "version")]
    [InlineData("POST", "/k?op=increment&EX=5", "EX")]
    [InlineData("POST", "/_/push?prefix=q/&ttl-seconds=5", "ttl-seconds")]
    [InlineData("POST", "/_/batch?expires_in=5", "expires_in")]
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
    [InlineData("PUT", "/k?nx=false&overwrite=true&expiry=0&export", 200)]
    [InlineData("DELETE", "/k?expiresAt=1&ex=5", 204)]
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

    [Fact]
    public async Task A_time_of_expiry_may_have_any_zone()
    {
        string[] times =
            ["T12:00:00%2B00:00", "T12:00:00+00:00", "+13:00:00.000000001+01:00", "T07:00-05", "%2012:00:00%20UTC"];
        foreach (var (index, time) in times.Index())
        {
            (await PutAsync($"/{index}?expiresAt=2100-01-01{time}", "1")).Is(201);
            Assert.Equal(
                new DateTimeOffset(2100, 1, 1, 12, 0, 0, default),
                (await GetAsync($"/{index}")).Json.GetProperty("expiresAt").GetDateTimeOffset());
        }
        (await PutAsync("/k?expiresAt=2100-01-01+12:00", "1")).Is(400);
        (await PutAsync("/k?expiresAt=1970-01-01T00:00:00.0001Z", "1")).Is(400); // 0 would mean never
    }

    [Fact]
    public async Task An_answer_names_the_parameters_that_had_no_effect()
    {
        (string Method, string Target, string? Ignored)[] requests =
        [
            ("PUT", "/k?TTL=5&ifNoneMatch=*&idempotencyKey=a", null),
            ("PUT", "/k?keep=5&by=1&name=x&keep=6", "keep, by, name"),
            ("PUT", "/k?ttl=soon&raw", "raw"),
            ("GET", "/k?version=1&raw&ttl=5", "version, ttl"),
            ("GET", "/absent?a%0D%0A%2C%C3%A9=1&&=", "a%0D%0A%2C%C3%A9"),
            ("GET", "/k?a&" + new string('b', 2000), "a, ..."),
            ("GET", "/_/apps/shop/_/keys?Prefix=a", "Prefix"),
            ("POST", "/k?op=touch&ttl=5&by=2", "by"),
            ("DELETE", "/k?ttl=5", "ttl"),
        ];
        foreach (var (method, target, ignored) in requests)
            Assert.Equal(ignored, (await SendAsync(method, target)).Header("Ignored-Parameters"));
    }

    [Fact]
    public async Task Every_operation_reads_its_documented_parameters_and_names_or_refuses_another()
    {
        var document = (await GetAsync("/_/openapi.json")).Json;
        foreach (var words in Contract.Operations.Select(operation => operation.Split(' ')))
        {
            var operation = document.GetProperty("paths").GetProperty(words[1])
                .GetProperty(words[0].ToLowerInvariant());
            var names = (operation.TryGetProperty("parameters", out var all) ? all.EnumerateArray().ToArray() : [])
                .Select(parameter => Schema.Resolve(document, parameter))
                .Where(parameter => $"{parameter.GetProperty("in")}" == "query")
                .Select(parameter => $"&{parameter.GetProperty("name")}=1");
            var answer = await SendAsync(words[0], $"{words[1].Replace("{key}", "k")}?other{string.Concat(names)}");
            var ignored = answer.Header("Ignored-Parameters");
            Assert.True(ignored == "other" || (ignored, answer.Status) is (null, 400), $"{words[1]}: {ignored}");
        }
    }

    private Task<ApiAnswer> SendAsync(string method, string target) =>
        method == "PUT" ? PutAsync(target, "2") : Node.SendAsync(method, target);
}
