using OrleansKv.Api.Tests.Support;

namespace OrleansKv.Api.Tests;

/// <summary>Every parameter, header and body is honored or refused, and never dropped.</summary>
/// <remarks>docs/http.md, Conditions; Queries, numbers and bodies.</remarks>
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
    [InlineData("DELETE", "/k?dryRun=true", "dryRun")]
    [InlineData("DELETE", "/k?TTL=5", "TTL")]
    [InlineData("PUT", "/k?by=1", "by")]
    [InlineData("GET", "/k?Raw", "Raw")]
    [InlineData("PUT", "/k?name=x", "name")]
    [InlineData("GET", "/k?ifMatch=7", "ifMatch")]
    [InlineData("POST", "/k?op=touch&ttl=5&by=2", "by")]
    [InlineData("PUT", "/k?delay=60", "delay")]
    [InlineData("GET", "/_/keys?offset=1", "offset")]
    [InlineData("GET", "/_/keys?startAfter=page/a", "startAfter")]
    [InlineData("GET", "/_/apps/shop/_/keys?Prefix=a", "Prefix")]
    [InlineData("GET", "/_/watch?from=page/b", "from")]
    [InlineData("GET", "/_/backup?floor&prefix=a", "prefix")]
    [InlineData("POST", "/_/take?prefix=", "prefix")]
    [InlineData("POST", "/_/take?prefix=k&to=", "to")]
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
    [InlineData("PUT", "/k?_=1699&&", 200)]
    [InlineData("GET", "/_/folder?_=1699", 200)]
    [InlineData("GET", "/k?rev=0", 200)]
    [InlineData("GET", "/_/ui?application=shop&utm_source=mail", 200)]
    public async Task A_condition_that_holds_and_a_cache_buster_are_harmless(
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
    public async Task A_refusal_names_the_parameters_that_the_request_takes() => Assert.Matches(
        "'amount'.* by,", (await SendAsync("POST", "/n?op=increment&amount=5")).IsProblem(400, "bad-request"));

    [Theory]
    [InlineData("DELETE", "/k", "Ttl", "5")]
    [InlineData("GET", "/k", "Ttl", "5")]
    [InlineData("POST", "/_/batch", "Ttl", "5")]
    [InlineData("DELETE", "/k", "If-Unmodified-Since", "Thu, 01 Jan 2015 00:00:00 GMT")]
    [InlineData("PUT", "/k", "Expires-At", "2100-01-01T00:00:00Z")]
    [InlineData("GET", "/_/keys", "If-Match", "\"7\"")]
    [InlineData("PUT", "/_/history/policies?prefix=a&count=1", "If-None-Match", "*")]
    public async Task A_header_without_effect_is_refused(string method, string target, string name, string value)
    {
        await PutAsync("/k", "1");
        var answer = await Node.SendAsync(method, target, null, (name, value));
        Assert.Contains(name, answer.IsProblem(400, "bad-request"));
        Assert.Equal("\"1\"", (await GetAsync("/k")).ETag);
    }

    [Theory, InlineData("DELETE", "/k"), InlineData("GET", "/_/keys")]
    public async Task A_body_without_effect_is_refused(string method, string target)
    {
        await PutAsync("/k", "1");
        (await Node.SendAsync(method, target, Json("""{"ifMatch": 7}"""))).IsProblem(400, "bad-request");
        (await GetAsync("/k")).Is(200);
    }

    [Theory]
    [InlineData("ifMatch=value:eve", "value differs"), InlineData("ifMatch=atLeast:5", "below the bound")]
    [InlineData("ifMatch=atMost:0", "above the bound"), InlineData("ifNoneMatch=*", "already exists")]
    [InlineData("ifMatch=7", "at revision 1")]
    public async Task A_failed_condition_says_what_differs(string condition, string reason)
    {
        await PutAsync("/k", "1");
        Assert.Contains(reason, (await PutAsync($"/k?{condition}", "2")).IsProblem(412, "condition-failed"));
    }

    [Fact]
    public async Task Every_operation_reads_its_documented_parameters_and_refuses_another()
    {
        var document = (await GetAsync("/_/openapi.json")).Json;
        foreach (var words in Contract.Operations.Select(operation => operation.Split(' ')))
        {
            var operation = document.GetProperty("paths").GetProperty(words[1])
                .GetProperty(words[0].ToLowerInvariant());
            var names = (operation.TryGetProperty("parameters", out var all) ? all.EnumerateArray().ToArray() : [])
                .Select(parameter => Schema.Resolve(document, parameter))
                .Where(parameter => $"{parameter.GetProperty("in")}" == "query")
                .Select(parameter => $"{parameter.GetProperty("name")}")
                .Select(name => name == "op" ? "op=increment&" : $"{name}=1&");
            if (words[1] is "/_/ui" or "/_/docs" || words[0] == "HEAD") continue;
            var answer = await SendAsync(words[0], $"{words[1].Replace("{key}", "k")}?{string.Concat(names)}other");
            Assert.Contains("'other'", answer.IsProblem(400, "bad-request"));
        }
    }

    private Task<ApiAnswer> SendAsync(string method, string target) =>
        method == "PUT" ? PutAsync(target, "2") : Node.SendAsync(method, target);
}
