using System.Text.Json;
using OrleansKv.Api.Tests.Support;

namespace OrleansKv.Api.Tests;

public sealed class BatchTests : ApiTest
{
    [Fact]
    public async Task Each_operation_has_its_own_result_in_the_order_of_the_operations()
    {
        await PutAsync("/a", "[1]");
        var results = await ResultsAsync("""
            {"op":"get","key":"a"},
            {"op":"put","key":"b","value":{"x":1},"ttl":60},
            {"op":"get","key":"b"},
            {"op":"delete","key":"a","ifMatch":1},
            {"op":"delete","key":"a"},
            {"op":"increment","key":"n","by":2},
            {"op":"touch","key":"b","ttl":null},
            {"op":"put","key":"b","value":2,"ifMatch":"*"},
            {"op":"put","key":"b","value":2,"ifNoneMatch":"*"},
            {"op":"increment","key":"b","by":5}
            """);
        Assert.Equal(
            [
                """{"status":200,"key":"a","value":[1],"contentType":"application/json","revision":1}""",
                """{"status":201,"key":"b","revision":1}""",
                """{"status":200,"key":"b","value":{"x":1},"contentType":"application/json","revision":1,"""
                    + """
                    "expiresAt":"2030-01-01T00:01:00Z"}
                    """,
                """{"status":204,"key":"a","revision":2}""",
                "404 no-such-key",
                """{"status":201,"key":"n","value":2,"revision":1}""",
                """{"status":200,"key":"b","revision":2}""",
                """{"status":200,"key":"b","revision":3}""",
                "412 condition-failed",
                """{"status":200,"key":"b","value":7,"revision":4}""",
            ],
            results.Select(Short));
        Assert.Equal(3, results[8].GetProperty("revision").GetInt64());
    }

    [Fact]
    public async Task A_revision_may_be_given_as_in_an_answer()
    {
        await PutAsync("/a", "1");
        var results = await ResultsAsync("""
            {"op":"put","key":"a","value":2,"ifMatch":1},
            {"op":"put","key":"a","value":3,"ifMatch":1}
            """);
        Assert.Equal("""{"status":200,"key":"a","revision":2}""", $"{results[0]}");
        Assert.StartsWith("""{"status":412,""", $"{results[1]}", StringComparison.Ordinal);
    }

    /// <remarks>The text says what to do instead.</remarks>
    [Theory]
    [InlineData("7", "An operation must be a JSON object.")]
    [InlineData("""{"key":"k"}""", """has no "op": use get, put, delete, increment""")]
    [InlineData("""{"op":"steal","key":"k"}""", "'steal' is unknown: use get, put, delete, increment")]
    [InlineData("""{"op":7,"key":"k"}""", "\"op\" must be a string.")]
    [InlineData("""{"op":"get"}""", """has no "key".""")]
    [InlineData("""{"op":"get","key":""}""", "key")]
    [InlineData("""{"op":"get","key":7}""", "\"key\" must be a string.")]
    [InlineData("""{"op":"get","key":"\ud800"}""", "\"key\" has an unpaired surrogate")]
    [InlineData("""{"op":"get","key":"k","\ud800":1}""", "a member whose name is not Unicode")]
    [InlineData("""{"op":"get","key":"k","key":"k"}""", """has "key" twice.""")]
    [InlineData("""{"op":"get","key":"k","value":1}""", "\"value\" is not allowed in a 'get' operation: use op, key.")]
    [InlineData("""{"op":"get","a":1,"b":1,"c":1,"d":1,"e":1,"f":1,"g":1,"h":1,"i":1}""", "has at most 9 members.")]
    [InlineData("""{"op":"delete","key":"k","ttl":1}""", "use op, key, ifMatch, idempotencyKey.")]
    [InlineData("""{"op":"touch","key":"k","by":1}""", "use op, key, ttl, ifMatch, idempotencyKey.")]
    [InlineData(
        """{"op":"increment","key":"k","value":1}""",
        "use op, key, by, ttl, ifMatch, ifNoneMatch, idempotencyKey.")]
    [InlineData("""{"op":"put","key":"k"}""", """A put needs a "value".""")]
    [InlineData("""{"op":"put","key":"k","value":1,"ttl":0}""", "ttl")]
    [InlineData(
        """{"op":"put","key":"k","value":1,"ttl":"1"}""",
        "\"ttl\" must be a number of seconds, or null for never.")]
    [InlineData("""{"op":"put","key":"k","value":1,"ifMatch":"x"}""", "\"ifMatch\" must be \"*\" or a revision")]
    [InlineData("""{"op":"put","key":"k","value":1,"ifMatch":"-1"}""", "\"ifMatch\" must be \"*\" or a revision")]
    [InlineData("""{"op":"put","key":"k","value":1,"ifMatch":"\"x\""}""", "\"ifMatch\" must be \"*\" or a revision")]
    [InlineData("""{"op":"put","key":"k","value":1,"ifMatch":null}""", "\"ifMatch\" must be \"*\" or a revision")]
    [InlineData("""{"op":"put","key":"k","value":1,"ifMatch":1.5}""", "\"ifMatch\" must be \"*\" or a revision")]
    [InlineData("""{"op":"put","key":"k","value":1,"ifMatch":0}""", "\"ifMatch\" must be \"*\" or a revision")]
    [InlineData(
        """{"op":"put","key":"k","value":1,"ifMatch":"*","ifNoneMatch":"*"}""",
        """Give "ifMatch" or "ifNoneMatch", not both.""")]
    [InlineData(
        """{"op":"put","key":"k","value":1,"ifMatch":1,"ifNoneMatch":"*"}""",
        """Give "ifMatch" or "ifNoneMatch", not both.""")]
    [InlineData("""{"op":"put","key":"k","value":1,"ifNoneMatch":"1"}""", "\"ifNoneMatch\" must be \"*\".")]
    [InlineData("""{"op":"put","key":"k","value":1,"idempotencyKey":""}""", "must be 1 to")]
    [InlineData(
        """{"op":"put","key":"k","value":"#","contentType":"a/b","encoding":"base64"}""",
        "\"value\" is not valid base64.")]
    [InlineData(
        """{"op":"put","key":"k","value":"","contentType":"a/b","encoding":"hex"}""",
        "\"encoding\" must be \"base64\" or absent.")]
    [InlineData("""{"op":"put","key":"k","value":"","contentType":7}""", "\"contentType\" must be a string.")]
    [InlineData("""{"op":"put","key":"k","value":"","encoding":7}""", "\"encoding\" must be a string.")]
    [InlineData("""{"op":"put","key":"k","value":1,"contentType":"a/b"}""", "\"value\" must be a string.")]
    [InlineData("""{"op":"put","key":"k","value":"","encoding":"base64"}""", "needs a \"contentType\"")]
    [InlineData("""{"op":"increment","key":"k","by":1.5}""", "\"by\" must be a 64-bit integer.")]
    [InlineData("""{"op":"touch","key":"k"}""", """A touch needs a "ttl": a number of seconds, or null for never.""")]
    public async Task A_bad_operation_gets_an_error_at_its_position_and_does_not_affect_the_others(
        string operation, string reason)
    {
        var results = await ResultsAsync($$"""{{operation}}, {"op":"put","key":"z","value":1}""");
        Assert.Equal(["400 bad-request", """{"status":201,"key":"z","revision":1}"""], results.Select(Short));
        Assert.Contains(reason, results[0].GetProperty("detail").GetString());
        Assert.NotEqual("", results[0].GetProperty("title").GetString());
    }

    /// <summary>Escaped, it would take six times its length.</summary>
    [Fact]
    public async Task A_long_text_is_cut_in_the_answer_that_refuses_it()
    {
        var text = new string('\x7f', 100_000);
        var results = await ResultsAsync($$"""
            {"op":"{{text}}"}, {"op":"get","{{text}}":1}, {"{{text}}":1,"{{text}}":2}, {"op":"get","key":"_/{{text}}"}
            """);
        var details = results.Select(result => result.GetProperty("detail").GetString()!).ToList();
        details.Add((await PutAsync("/k", Json($$"""{"{{text}}":1}"""))).IsProblem(400, "bad-request"));
        Assert.All(details, detail => Assert.InRange(detail.Length, 1, 300));
    }

    [Fact]
    public async Task Conditions_in_the_headers_are_refused()
    {
        var increment = """{"operations":[{"op":"increment","key":"n"}]}""";
        foreach (var header in new[] { ("If-Match", "\"1\""), ("If-None-Match", "*") })
        {
            var refused = await Node.SendAsync("POST", "/_/batch", Json(increment), header);
            Assert.Contains("\"ifMatch\"", refused.IsProblem(400, "bad-request"));
        }
        (await GetAsync("/n")).Is(404);
    }

    [Fact]
    public async Task A_key_that_begins_with_a_reserved_prefix_does_not_exist() =>
        Assert.Equal("404 reserved", Short((await ResultsAsync("""{"op":"get","key":"_/tokens"}"""))[0]));

    /// <remarks>As a single request: a condition can fail only if there was one.</remarks>
    [Theory]
    [InlineData("""{"op":"delete","key":"k"}""", "404 no-such-key")]
    [InlineData("""{"op":"touch","key":"k","ttl":1}""", "404 no-such-key")]
    [InlineData("""{"op":"delete","key":"k","ifMatch":7}""", "412 condition-failed")]
    [InlineData("""{"op":"touch","key":"k","ttl":1,"ifMatch":7}""", "412 condition-failed")]
    [InlineData("""{"op":"put","key":"k","value":1,"ifMatch":"*"}""", "412 condition-failed")]
    public async Task An_absent_key_fails_the_condition_or_is_not_found(string operation, string expected) =>
        Assert.Equal(expected, Short((await ResultsAsync(operation))[0]));

    [Theory]
    [InlineData("", "The body is not JSON")]
    [InlineData("[]", "The JSON body is not an object.")]
    [InlineData("{}", """has no "operations".""")]
    [InlineData("""{"operations":{}}""", "\"operations\" is not an array.")]
    [InlineData("""{"operations":[],"operations":[]}""", """no member other than "operations".""")]
    [InlineData("""{"operations":[],"more":1}""", """no member other than "operations".""")]
    [InlineData("""{"operations":[]} x""", "The body is not JSON")]
    [InlineData("""{"operations":[{"op":"put","key":"k","value":1},]}""", "The body is not JSON")]
    public async Task A_body_that_is_not_a_batch_is_refused_as_a_whole(string body, string reason)
    {
        Assert.Contains(reason, (await PostAsync(body)).IsProblem(400, "bad-request"));
        (await GetAsync("/k")).Is(404);
    }

    [Fact]
    public async Task The_position_of_malformed_JSON_is_reported() =>
        Assert.Contains("line 2, byte 3", (await PostAsync("{\n  x")).IsProblem(400, "bad-request"));

    [Fact]
    public async Task A_batch_with_too_many_operations_or_bytes_is_refused_as_a_whole()
    {
        var many = string.Join(',', Enumerable.Repeat("""{"op":"increment","key":"n"}""", 1001));
        (await PostAsync($$"""{"operations":[{{many}}]}""")).IsProblem(413, "batch-too-long");
        (await PostAsync($$"""{"operations":[{{many}}, and no more JSON""")).IsProblem(413, "batch-too-long");
        (await GetAsync("/n")).Is(404);
        var most = string.Join(',', Enumerable.Repeat("""{"op":"increment","key":"n"}""", 1000));
        var sums = (await ResultsAsync(most)).Select(r => r.GetProperty("value").GetInt32());
        Assert.Equal(Enumerable.Range(1, 1000), sums);
        await using var small = await ApiNode.StartAsync(
            new MemoryStore(Clock), View, Clock, limits => limits.MaxBatchBytes = 1024);
        (await small.SendAsync("POST", "/_/batch", Json($$"""{"operations":[{{most}}]}""")))
            .IsProblem(413, "batch-too-long");
    }

    [Fact]
    public async Task A_value_of_any_type_comes_back_as_it_was_put()
    {
        var results = await ResultsAsync("""
            {"op":"put","key":"t","value":"grün 🌱\n\"🌱\"\u2028","contentType":"text/plain"},
            {"op":"put","key":"b","value":"AP8=","contentType":"image/png","encoding":"base64"},
            {"op":"get","key":"t"}, {"op":"get","key":"b"}
            """);
        Assert.Equal(
            """{"status":200,"key":"t","value":"grün 🌱\n\"🌱\"\u2028",""" // as it was sent
                + "\"contentType\":\"text/plain\",\"revision\":1}",
            results[2].GetRawText());
        Assert.Equal(
            """{"status":200,"key":"b","value":"AP8=","encoding":"base64",""" // not UTF-8
                + "\"contentType\":\"image/png\",\"revision\":1}",
            results[3].GetRawText());
        Assert.Equal([0, 255], (await GetAsync("/b?raw")).Body);
    }

    /// <remarks>docs/http.md, Batches.</remarks>
    [Fact]
    public async Task An_operation_that_has_not_started_within_ten_seconds_is_not_applied()
    {
        var (time, first) = (new SteppedTime(), new TaskCompletionSource());
        var store = new ScriptedStore { Resumed = first.Task };
        await using var slow = await ApiNode.StartAsync(store, View, time);
        var sending = slow.SendAsync("POST", "/_/batch", Json("""
            {"operations":[{"op":"put","key":"k","value":1},{"op":"put","key":"k","value":2}]}
            """));
        await Poll.UntilAsync("the first one has started", () => store.Begun == 1);
        time.Pass(TimeSpan.FromSeconds(11));
        first.SetResult();
        var results = (await sending).Is(200).Json.GetProperty("results").EnumerateArray();
        Assert.Equal(["""{"status":201,"key":"k","revision":1}""", "503 not-applied"], results.Select(Short));
        Assert.Equal(1, store.Begun);
    }

    [Fact]
    public async Task A_retried_operation_is_recognized()
    {
        const string Increment = """{"op":"increment","key":"n","idempotencyKey":"x"}""";
        var results = await ResultsAsync($"{Increment},{Increment}");
        Assert.Equal(results[0].GetRawText(), results[1].GetRawText());
        var byHand = await Node.SendAsync("POST", "/n?op=increment", null, ("Idempotency-Key", "x"));
        Assert.Equal(1, byHand.Is(201).Json.GetProperty("value").GetInt32());
    }

    [Fact]
    public async Task Values_beyond_the_bound_of_the_answer_are_omitted_with_an_error()
    {
        await using var small = await ApiNode.StartAsync(
            new MemoryStore(Clock), View, Clock, limits => limits.MaxBatchAnswerBytes = 1024);
        var long1 = new string('x', 2000);
        var answer = await small.SendAsync("POST", "/_/batch", Json($$"""
            {"operations":[{"op":"put","key":"a","value":"{{long1}}"},
            {"op":"get","key":"a"},{"op":"get","key":"a"}]}
            """));
        var results = answer.Is(200).Json.GetProperty("results");
        Assert.Equal(long1, results[1].GetProperty("value").GetString());
        Assert.Equal("413 answer-too-long", Short(results[2]));
    }

    [Fact]
    public async Task Other_methods_types_and_sites_are_refused()
    {
        Assert.Equal("POST", (await GetAsync("/_/batch")).Is(405).Header("Allow"));
        (await Node.SendAsync("POST", "/_/batch", Text("{}"))).IsProblem(415, "unsupported-type");
        (await Node.SendAsync("POST", "/_/batch", Json("{}"), ("Origin", "http://elsewhere.example")))
            .IsProblem(403, "cross-site");
    }

    private Task<ApiAnswer> PostAsync(string body) => Node.SendAsync("POST", "/_/batch", Json(body));

    private async Task<List<JsonElement>> ResultsAsync(string operations)
    {
        var answer = await PostAsync($$"""{"operations":[{{operations}}]}""");
        return [.. answer.Is(200).Json.GetProperty("results").EnumerateArray()];
    }

    private static string Short(JsonElement result) => result.TryGetProperty("type", out var type)
        ? $"{result.GetProperty("status")} {type.GetString()!["urn:orleanskv:".Length..]}"
        : result.GetRawText();
}
