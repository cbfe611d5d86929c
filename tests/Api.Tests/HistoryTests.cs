using OrleansKv.Api.Tests.Support;

namespace OrleansKv.Api.Tests;

/// <summary>What the routes of docs/history.md make of the store's answers. Engine.Tests has a real replica.</summary>
public sealed class HistoryTests : ApiTest
{
    private const string Policies = "/_/history/policies";

    private static readonly DateTimeOffset Noon = new(2030, 1, 31, 12, 0, 0, TimeSpan.Zero);

    /// <summary>Revision 6 was skipped, and those before 4 are not kept.</summary>
    private static readonly KeyHistory Kept = new(
        [
            new(8, RevisionKind.Put, Noon, new("""{"a":1}"""u8.ToArray(), Value.Json)),
            new(7, RevisionKind.Delete, Noon),
            new(5, RevisionKind.Put, Noon, new(new byte[] { 0xFF }, "a/b"), Noon.AddHours(1)),
            new(4, RevisionKind.Put, null, Value.FromText("old")),
        ],
        HistoryCut.Size)
    { Bytes = 40, HasStoredPast = true };

    private protected override IHistoryStore HistoryStore => Histories;

    private ScriptedHistories Histories { get; } = new() { Keys = { ["k"] = Kept } };

    [Fact]
    public async Task A_history_has_its_revisions_newest_first_and_says_what_cut_it_short()
    {
        var answer = (await GetAsync("/_/history?name=k")).Is(200).Json;
        Assert.Equal(
            """
            [{"revision":8,"time":"2030-01-31T12:00:00Z","kind":"put","value":{"a":1},"contentType":"application/json"},
            {"revision":7,"time":"2030-01-31T12:00:00Z","kind":"delete"},
            {"revision":5,"time":"2030-01-31T12:00:00Z","kind":"put","value":"/w==","encoding":"base64",
            "contentType":"a/b","expiresAt":"2030-01-31T13:00:00Z"},
            {"revision":4,"kind":"put","value":"old","contentType":"text/plain; charset=utf-8"}]
            """.ReplaceLineEndings(""),
            answer.GetProperty("revisions").GetRawText());
        Assert.Equal("size", answer.GetProperty("cut").GetString());
        Assert.Equal(Kept.Revisions, HistoryJson.ReadHistory(answer).Revisions);
        Assert.DoesNotContain("\"value\"", (await GetAsync("/_/history?name=k&values=false")).Is(200).Text);
        Assert.Contains("\"revisions\":[]", (await GetAsync("/_/history?name=other")).Is(200).Text);
    }

    [Fact]
    public async Task A_revision_is_read_like_a_current_value()
    {
        var envelope = (await GetAsync("/k?rev=4")).Is(200);
        Assert.Equal(("""{"key":"k","value":"old","revision":4}""", "\"4\""), (envelope.Text, envelope.ETag));
        var raw = (await GetAsync("/_/key?name=k&rev=5&raw")).Is(200);
        Assert.Equal([0xFF], raw.Body);
        Assert.Equal("a/b", raw.ContentType);
    }

    [Fact]
    public async Task A_revision_without_a_value_is_explained()
    {
        var old = await GetAsync("/k?rev=3");
        Assert.Contains("1 MiB", old.IsProblem(410, "not-kept"));
        Assert.Equal(4, old.Json.GetProperty("oldest").GetInt64());
        Assert.Contains("was deleted at revision 7", (await GetAsync("/k?rev=7")).IsProblem(404, "no-such-key"));
        (await GetAsync("/k?rev=6")).IsProblem(404, "no-such-revision");
        Assert.Contains("newest is 8", (await GetAsync("/k?rev=9")).IsProblem(404, "no-such-revision"));
        (await GetAsync("/other?rev=1")).IsProblem(404, "no-such-key");
    }

    [Theory]
    [InlineData("GET /k?rev=-1"), InlineData("GET /k?rev="), InlineData("GET /k?Rev=4")]
    [InlineData("GET /k?rev=4&consistency=local"), InlineData("GET /_/keys?rev=4")]
    [InlineData("GET /_/watch?history=x")]
    [InlineData("GET /_/history"), InlineData("GET /_/history?name=k&rev=4"), InlineData("GET /_/histories?values")]
    [InlineData("DELETE /_/history?name=k&rev=4"), InlineData("DELETE /_/history?prefix=k")]
    [InlineData("DELETE /_/histories"), InlineData("DELETE /_/histories?prefix=")]
    [InlineData("DELETE /_/histories?prefix=k&all"), InlineData("DELETE /_/histories?name=k&all")]
    [InlineData($"PUT {Policies}?count=1"), InlineData($"PUT {Policies}?prefix=k")]
    [InlineData($"PUT {Policies}?prefix=k&count=0"), InlineData($"PUT {Policies}?prefix=k&count=1001")]
    [InlineData($"PUT {Policies}?prefix=k&count=1&age=30d"), InlineData($"PUT {Policies}?prefix=k&count=1&ttl=5")]
    [InlineData($"PUT {Policies}?prefix=k&count=1&age=NaN"), InlineData($"DELETE {Policies}")]
    public async Task A_request_that_may_mean_something_else_is_refused(string request)
    {
        (await Node.SendAsync(request.Split(' ')[0], request.Split(' ')[1])).IsProblem(400, "bad-request");
        Assert.Same(Kept, Histories.Keys["k"]);
        Assert.Equal("""{"policies":[]}""", (await GetAsync(Policies)).Text);
    }

    [Fact]
    public async Task A_page_of_long_histories_ends_early_and_the_next_one_continues_there()
    {
        KeyHistory thousand = new([.. Enumerable.Repeat(Kept.Revisions[1], 1000)], HistoryCut.Count);
        string[] keys = [.. Enumerable.Range(10, 12).Select(i => $"long/{i}")];
        foreach (var key in keys) Histories.Keys[key] = thousand;
        var first = (await GetAsync("/_/histories?prefix=long/")).Is(200).Json;
        var second = (await GetAsync($"/_/histories?prefix=long/&cursor={first.GetProperty("cursor")}")).Is(200).Json;
        Assert.True(second.GetProperty("complete").GetBoolean());
        Assert.Equal(keys, new[] { first, second }.SelectMany(page => page.GetProperty("histories").EnumerateArray())
            .Select(history => history.GetProperty("key").GetString()));
    }

    [Fact]
    public async Task A_purge_counts_its_keys_and_without_a_majority_its_outcome_is_unknown()
    {
        Histories.Keys["k2"] = Histories.Keys["other"] = Kept;
        Assert.StartsWith("""{"purged":1,""", (await DeleteAsync("/_/history?name=k")).Is(200).Text);
        Assert.StartsWith("""{"purged":1,""", (await DeleteAsync("/_/histories?prefix=k")).Is(200).Text);
        Assert.Same(Kept, Histories.Keys["other"]);
        Histories.IsDown = true;
        (await DeleteAsync("/_/histories?all")).IsProblem(504, "outcome-unknown");
    }

    [Fact]
    public async Task A_policy_is_set_listed_and_ended_in_its_application()
    {
        const string InShop = "/_/apps/shop" + Policies;
        (await Node.SendAsync("PUT", $"{InShop}?prefix=a/&count=3&age=1.13")).Is(204);
        Assert.Contains(
            """{"prefix":"a/","count":3,"age":1.13,"application":"shop",""", (await GetAsync(Policies)).Text);
        (await DeleteAsync($"{Policies}?prefix=a/")).IsProblem(404, "no-such-policy");
        (await DeleteAsync($"{InShop}?prefix=a/")).Is(204);
        Assert.Equal("""{"policies":[]}""", (await GetAsync(InShop)).Text);
    }

    [Theory, InlineData("s/*", "s/"), InlineData("%2A", ""), InlineData("s/**", "s/*")]
    public async Task A_star_at_the_end_of_a_policy_means_what_it_means_in_kv(string given, string prefix)
    {
        (await Node.SendAsync("PUT", $"{Policies}?prefix={given}&count=3")).Is(204);
        Assert.Contains($"\"prefix\":\"{prefix}\",", (await GetAsync(Policies)).Text);
        (await DeleteAsync($"{Policies}?prefix={given}")).Is(204);
        (await DeleteAsync($"/_/histories?prefix={given}")).IsProblem(400, "bad-request");
    }

    [Fact]
    public async Task A_watch_of_histories_confirms_the_request_and_sends_predecessors_and_gaps()
    {
        var watch = new ScriptedWatch();
        await using var node = await ApiNode.StartAsync(CreateStore(), View, Clock, watches: watch);
        watch.Tell(new(WatchKind.Gap, "t1", Key.From("k"), 3, Reason: "Why."));
        watch.Tell(new(WatchKind.Delete, "t2", Key.From("k"), 4) { Previous = 3, Time = Noon });
        watch.End();
        var answer = (await node.SendAsync("GET", "/_/watch?history=true")).Is(200);
        Assert.True(watch.LastQuery!.History);
        Assert.Equal("true", answer.Header("Watch-History"));
        Assert.Equal(
            """
            event: gap
            id: t1
            data: {"key":"k","revision":3,"reason":"Why."}

            event: delete
            id: t2
            data: {"key":"k","revision":4,"previous":3,"time":"2030-01-31T12:00:00Z"}
            """.ReplaceLineEndings("\n"),
            answer.Text.TrimEnd());
    }
}
