using OrleansKv.Api.Tests.Support;

namespace OrleansKv.Api.Tests;

/// <summary>Every <see cref="OperationCase"/> over HTTP, whose answers must also be in the OpenAPI document.</summary>
public sealed class OperationTests : ApiTest
{
    private MemoryStore _store = null!;

    [Theory]
    [MemberData(nameof(OperationCases.Names), MemberType = typeof(OperationCases))]
    public async Task A_request_and_its_retry_get_the_same_answer(string name)
    {
        var given = OperationCases.Named(name);
        await given.ArrangeAsync(_store);
        var first = (await SendAsync(Node, given.Spelling)).Is(given.Status);
        Assert.Contains(given.Answer, first.Text, StringComparison.Ordinal);
        Assert.Equal(first.Text, (await SendAsync(Node, given.Spelling)).Is(given.Status).Text);
        Assert.Equal(given.After, await OperationCase.ValueAsync(_store));
    }

    [Theory]
    [MemberData(nameof(OperationCases.Names), MemberType = typeof(OperationCases))]
    public async Task A_batch_answers_the_same_and_a_request_is_recognized_as_its_retry(string name)
    {
        var given = OperationCases.Named(name);
        await given.ArrangeAsync(_store);
        var body = $$"""{"operations":[{"key":"k","idempotencyKey":"x",{{given.Spelling.Members}}}]}""";
        var answer = (await Node.SendAsync("POST", "/_/batch", Json(body))).Is(200);
        Assert.Equal(given.Status, answer.Json.GetProperty("results")[0].GetProperty("status").GetInt32());
        Assert.Contains(given.Answer, answer.Text, StringComparison.Ordinal);
        (await SendAsync(Node, given.Spelling)).Is(given.Status);
        Assert.Equal(given.After, await OperationCase.ValueAsync(_store));
    }

    [Fact]
    public async Task No_two_operations_are_taken_for_retries_of_each_other()
    {
        var done = OperationCases.All.Where(found => found.Status < 300).DistinctBy(found => found.Spelling.Change);
        foreach (var (first, second) in done.SelectMany(one => done.Where(other => other != one).Select(o => (one, o))))
        {
            await _store.ClearAsync(0, default);
            await first.ArrangeAsync(_store);
            (await SendAsync(Node, first.Spelling)).Is(first.Status);
            (await SendAsync(Node, second.Spelling)).IsProblem(422, "idempotency-mismatch");
        }
    }

    [Fact]
    public async Task A_value_does_not_grow_beyond_the_limit_of_its_node()
    {
        var growing = OperationCases.All.Where(one => one is { Status: 200, Spelling.Change.Operation.Grows: true });
        foreach (var given in growing)
        {
            var store = new MemoryStore(Clock);
            await given.ArrangeAsync(store);
            var limit = given.After!.Bytes.Length - 1;
            await using var node = await ApiNode.StartAsync(store, View, Clock, limits => limits.MaxValueBytes = limit);
            (await SendAsync(node, given.Spelling)).IsProblem(409, "result-too-long");
            Assert.Equal(given.Before, await OperationCase.ValueAsync(store));
        }
    }

    /// <summary>No value is deleted that the answer has no room for.</summary>
    [Fact]
    public async Task A_batch_whose_answer_is_full_does_not_begin_an_operation_that_returns_a_value()
    {
        foreach (var given in OperationCases.All.Where(one => one.Result is WriteResult.Committed { Value: not null }))
        {
            var store = new MemoryStore(Clock);
            await using var node = await ApiNode.StartAsync(store, View, Clock, l => l.MaxBatchAnswerBytes = 1024);
            var put = $$"""{"op":"put","key":"k","value":"{{new string('x', 1024)}}"}""";
            var take = $$"""{"key":"k",{{given.Spelling.Members}}}""";
            var body = Json($$"""{"operations":[{{put}},{{take}},{{put}},{{take}}]}""");
            var answer = await node.SendAsync("POST", "/_/batch", body);
            var results = answer.Json.GetProperty("results").EnumerateArray();
            Assert.Equal([201, 200, 201, 413], results.Select(result => result.GetProperty("status").GetInt32()));
            Assert.NotNull(await OperationCase.ValueAsync(store));
        }
    }

    [Theory]
    [MemberData(nameof(OperationCases.MalformedTags), MemberType = typeof(OperationCases))]
    public async Task A_malformed_tag_is_refused_and_not_ignored(string tag)
    {
        (await PutAsync("/k", "1", ("If-Match", $"\"{tag}\""))).IsProblem(400, "bad-request");
        var put = System.Text.Json.JsonSerializer.Serialize(new { op = "put", key = "k", value = 1, ifMatch = tag });
        var answer = await Node.SendAsync("POST", "/_/batch", Json($$"""{"operations":[{{put}}]}"""));
        Assert.Contains("bad-request", answer.Text, StringComparison.Ordinal);
        Assert.Null(await OperationCase.ValueAsync(_store));
    }

    private protected override IKeyValueStore CreateStore() => _store = new(Clock);

    private static Task<ApiAnswer> SendAsync(ApiNode node, Spelling spelling)
    {
        var (method, target) = (spelling.Request.Split(' ')[0], spelling.Request.Split(' ')[1]);
        var body = spelling.Change.Value is { } value ? Bytes(value.Bytes.ToArray(), value.ContentType) : null;
        (string, string)[] condition = spelling.IfMatch is { } tag ? [("If-Match", tag)] : [];
        return node.SendAsync(method, target, body, [("Idempotency-Key", "x"), .. condition]);
    }
}
