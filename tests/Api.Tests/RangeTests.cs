using OrleansKv.Api.Tests.Support;

namespace OrleansKv.Api.Tests;

public sealed class RangeTests : ApiTest
{
    [Theory]
    [InlineData("from=q/2", "q/2 q/3 r")]
    [InlineData("to=q/2", "a q/1")]
    [InlineData("prefix=q/&from=a&to=z", "q/1 q/2 q/3")]
    [InlineData("from=q/1&to=q/3&reverse=true", "q/2 q/1")]
    [InlineData("from=q/1&to=q/1", "")]
    [InlineData("prefix=q/&from=&to=&reverse", "q/3 q/2 q/1")]
    [InlineData("reverse&values=true&limit=2", "r q/3")]
    [InlineData("reverse&limit=2&cursor=cS8z", "q/2 q/1")]
    [InlineData("prefix=q/&next=true", "q/1")]
    public async Task A_range_includes_its_lower_bound_and_not_its_upper_one(string query, string keys)
    {
        await FillAsync();
        var page = (await GetAsync($"/_/keys?{query}")).Is(200).Json;
        var names = page.GetProperty("keys").EnumerateArray().Select(entry => entry.GetProperty("key").GetString());
        Assert.Equal(keys, string.Join(' ', names));
    }

    [Fact]
    public async Task A_count_has_no_keys()
    {
        await FillAsync();
        Assert.Equal(
            """{"keys":[],"count":3,"cursor":null,"complete":true}""",
            (await GetAsync("/_/keys?prefix=q/&count=true")).Is(200).Text);
    }

    [Theory]
    [InlineData("GET", "/_/keys?from=b&to=a", "swap them")]
    [InlineData("GET", "/_/keys?from=_/tokens", "'from' must be a key")]
    [InlineData("GET", "/_/keys?reverse=backward", "true or false")]
    [InlineData("GET", "/_/keys?count&limit=5", "A count has no keys")]
    [InlineData("GET", "/_/keys?next&limit=5", "one key")]
    [InlineData("GET", "/_/backup?count", "'count'")]
    [InlineData("POST", "/_/take", "Name the queue")]
    [InlineData("POST", "/_/take?prefix=q/&limit=5", "'limit'")]
    public async Task A_query_that_contradicts_itself_is_refused(string method, string target, string advice)
    {
        await FillAsync();
        Assert.Contains(advice, (await Node.SendAsync(method, target)).Is(400).Text, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("")]
    [InlineData("/_/apps/shop")]
    public async Task A_take_returns_and_deletes_one_entry_until_there_is_none(string application)
    {
        await FillAsync(application);
        Assert.Equal(
            """{"key":"q/1","revision":1,"value":"q/1","contentType":"application/json"}""",
            (await TakeAsync("")).Is(200).Text);
        Assert.Equal("q/3", (await TakeAsync("&reverse")).Is(200).Json.GetProperty("key").GetString());
        (await TakeAsync("&to=q/2")).Is(204);
        (await TakeAsync("&from=q/2")).Is(200);
        (await TakeAsync("")).Is(204);
        (await GetAsync($"{application}/r")).Is(200);

        Task<ApiAnswer> TakeAsync(string more) => Node.SendAsync("POST", $"{application}/_/take?prefix=q/{more}");
    }

    [Fact]
    public async Task A_take_whose_outcome_is_unknown_still_shows_the_entry()
    {
        var store = new ScriptedStore { Write = new Outcome.Unknown("No answer.") };
        store.Pages.Enqueue(new([new(Key.From("q/1"), new(new("7"u8.ToArray(), Value.Json), 3, null))], "q/1"));
        await using var node = await ApiNode.StartAsync(store, View, Clock);
        var problem = (await node.SendAsync("POST", "/_/take?prefix=q/")).Is(504).Json;
        Assert.Equal(7, problem.GetProperty("value").GetInt32());
        Assert.Equal(Condition.At(3), store.LastChange!.Condition);
    }

    private async Task FillAsync(string application = "")
    {
        foreach (var key in (string[])["q/2", "a", "q/3", "r", "q/1"])
            (await PutAsync($"{application}/{key}", $"\"{key}\"")).Is(201);
    }
}
