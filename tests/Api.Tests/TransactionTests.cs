using OrleansKv.Api.Tests.Support;

namespace OrleansKv.Api.Tests;

/// <summary>docs/transactions.md, Over HTTP; and the take of docs/http.md that can be repeated.</summary>
public sealed class TransactionTests : ApiTest
{
    private const string Put = "{'op':'put','key':'w','value':1}";

    [Theory]
    [InlineData("{}", 400, "no \"if\", \"then\" or \"else\"")]
    [InlineData("{'operations':[PUT]}", 400, "no member other than")]
    [InlineData("{'then':[PUT],'then':[]}", 400, "occur twice")]
    [InlineData("{'then':PUT}", 400, "\"then\" is not an array")]
    [InlineData("{'then':[PUT]} x", 400, "not JSON")]
    [InlineData("{'if':[{'key':'a'}],'then':[PUT]}", 400, "if[0]: A comparison is")]
    [InlineData("{'if':[{'key':'a','revision':3}],'then':[PUT]}", 400, "if[0]: A comparison is")]
    [InlineData("{'if':[{'key':'a','ifMatch':'0'}],'else':[PUT]}", 400, "for an absent key")]
    [InlineData("{'if':[{'key':'a','ifMatch':null}],'else':[PUT]}", 400, "if[0]: \"ifMatch\" must be")]
    [InlineData("{'if':[7],'else':[PUT]}", 400, "if[0]: A comparison is")]
    [InlineData("{'then':[PUT],'else':[PUT,{'op':'frob','key':'a'}]}", 400, "else[1]: The operation 'frob'")]
    [InlineData("{'then':[{'op':'put','key':'w','value':1,'idempotencyKey':'x'}]}", 400, "one Idempotency-Key")]
    [InlineData("{'then':[PUT,{'op':'put','key':'_/x','value':1}]}", 404, "then[1]: '_/x'")]
    [InlineData("{'then':[PUT,{'op':'touch','key':'a','ttl':5}]}", 404, "then[1], key 'a': ")]
    [InlineData("{'then':[PUT,{'op':'delete','key':'a','ifMatch':'*'}]}", 412, "then[1], key 'a': ")]
    [InlineData("{'then':[PUT,{'op':'append','key':'w','value':1}]}", 409, "then[1], key 'w': ")]
    public async Task What_cannot_be_carried_out_whole_says_why_and_writes_nothing(string body, int status, string why)
    {
        Assert.Contains(why, (await TransactAsync(body)).Is(status).Json.GetProperty("detail").GetString());
        (await GetAsync("/w")).Is(404);
    }

    [Theory]
    [InlineData("?ifMatch=7", "Accept"), InlineData("?ttl=5", "Accept"), InlineData("", "If-Match")]
    public async Task A_safeguard_outside_of_the_body_is_refused(string query, string header)
    {
        var body = Json($"{{'then':[{Put}]}}".Replace('\'', '"'));
        (await Node.SendAsync("POST", "/_/txn" + query, body, (header, header == "Accept" ? "*/*" : "*"))).Is(400);
        (await GetAsync("/w")).Is(404);
    }

    [Theory]
    [InlineData(1000, 0, 200), InlineData(4, 1_000_000, 200), InlineData(5, 900_000, 413)]
    public async Task A_transaction_has_1000_keys_and_writes_4_MiB(int keys, int length, int status)
    {
        var puts = Enumerable.Range(0, keys)
            .Select(i => $"{{'op':'put','key':'k{i}','value':'{new string('x', length)}'}}");
        var answer = (await TransactAsync($"{{'if':null,'then':[{string.Join(',', puts)}],'else':null}}")).Is(status);
        if (status == 413) Assert.Contains("urn:orleanskv:transaction-too-long", answer.Text);
        (await GetAsync("/k0")).Is(status == 200 ? 200 : 404);
    }

    [Fact]
    public async Task A_repeat_gets_the_branch_and_the_changes_of_the_first_answer_but_not_its_gets()
    {
        const string Body = "{'if':[{'key':'n','ifNoneMatch':'*'}],"
            + "'then':[{'op':'increment','key':'n','by':5},{'op':'get','key':'n'}]}";
        const string Start = """{"succeeded":true,"results":[{"status":201,"key":"n","value":5,"revision":1},""";
        Assert.StartsWith(Start + """{"status":200,""", (await TransactAsync(Body, "once")).Text);
        Assert.StartsWith(Start + """{"status":410,""", (await TransactAsync(Body, "once")).Text);
        (await TransactAsync(Body.Replace('5', '6'), "once")).Is(422);
        Assert.Equal("""{"succeeded":false,"results":[]}""", (await TransactAsync(Body, "other")).Text);
    }

    [Theory]
    [InlineData(""), InlineData("/_/apps/shop")]
    public async Task A_take_with_an_idempotency_key_gets_its_first_answer_again(string application)
    {
        (await TakeAsync("early")).Is(204);
        await PutAsync($"{application}/q/1?ttl=60", Bytes(new byte[100_000]));
        await PutAsync($"{application}/q/2", "2");
        await PutAsync($"{application}/r/1", "3");
        (await TakeAsync("early")).Is(204);

        var first = (await TakeAsync("first")).Is(200);
        Assert.Equal("q/1", first.Json.GetProperty("key").GetString());
        Assert.Equal(first.Text, (await TakeAsync("first")).Text);
        Assert.Equal("q/2", (await TakeAsync("second")).Json.GetProperty("key").GetString());
        Assert.Equal(first.Text, (await TakeAsync("first")).Text);
        Assert.Equal("r/1", (await TakeAsync("first", "r/")).Json.GetProperty("key").GetString());
        Assert.Equal(0, (await GetAsync($"{application}/_/keys")).Json.GetProperty("keys").GetArrayLength());

        Task<ApiAnswer> TakeAsync(string id, string prefix = "q/") =>
            Node.SendAsync("POST", $"{application}/_/take?prefix={prefix}", null, ("Idempotency-Key", id));
    }

    private Task<ApiAnswer> TransactAsync(string body, string id = "id") => Node.SendAsync(
        "POST", "/_/txn", Json(body.Replace("PUT", Put).Replace('\'', '"')), ("Idempotency-Key", id));
}
