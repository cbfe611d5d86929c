using OrleansKv.Api.Tests.Support;

namespace OrleansKv.Api.Tests;

public sealed class ResultTests : ApiTest
{
    private readonly ScriptedStore _store = new();

    public static IEnumerable<object?[]> Ends => new TheoryData<Outcome, int, string>
    {
        { new Outcome.NotApplied("The queue is full."), 503, "not-applied" },
        { new Outcome.InsufficientStorage("The disk of A, B is nearly full."), 507, "insufficient-storage" },
        { new Outcome.Unknown("No majority answered."), 504, "outcome-unknown" },
        { new Outcome.Unknown("Its id is gone.") { Cause = Cause.Forgotten }, 500, "outcome-forgotten" },
        { new Outcome.IdempotencyMismatch(), 422, "idempotency-mismatch" },
        { new Outcome.ConditionFailed(7), 412, "condition-failed" },
        { new Outcome.NotANumber(7), 409, "not-a-number" },
        { new Outcome.Overflow(7), 409, "overflow" },
    };

    [Theory, MemberData(nameof(Ends))]
    internal async Task Every_outcome_of_a_change_has_its_answer(Outcome end, int status, string name)
    {
        _store.Write = end;
        List<ApiAnswer> answers = [await Node.SendAsync("POST", "/k?op=increment")];
        if (status != 409) answers.Add(await PutAsync("/k", "1"));
        // A delete and a clear need no room.
        if (status is not (409 or 507)) answers.Add(await DeleteAsync("/k", ("If-Match", "*")));
        if (status is 503 or 504) answers.Add(await Node.SendAsync("POST", "/clear"));
        foreach (var answer in answers)
        {
            answer.IsProblem(status, name);
            Assert.Equal(status == 503 ? "1" : null, answer.Header("Retry-After"));
            Assert.Equal(status == 412 ? "\"7\"" : null, answer.ETag);
        }
    }

    [Fact]
    public async Task The_store_reason_reaches_the_client()
    {
        _store.Write = new Outcome.Unknown("The accept left.");
        Assert.Contains("The accept left.", (await PutAsync("/k", "1")).IsProblem(504, "outcome-unknown"));
        _store.Read = new ReadResult.Unavailable("Two nodes are silent.");
        var read = await GetAsync("/k");
        Assert.Contains("Two nodes are silent.", read.IsProblem(503, "unavailable"));
        Assert.Equal("1", read.Header("Retry-After"));
        _store.Pages.Enqueue(new([], null, "Two nodes are silent."));
        Assert.Equal("1", (await GetAsync("/_/keys")).Is(503).Header("Retry-After"));
    }

    [Fact]
    public async Task A_change_carries_what_the_request_said()
    {
        var body = Json("""{"value":[1]}""");
        await PutAsync("/k?ttl=1.5", body, ("If-Match", "\"9\""), ("Idempotency-Key", "x"));
        var change = _store.LastChange!;
        Assert.Equal(new Value("[1]"u8.ToArray(), "application/json"), change.Value);
        Assert.Equal(Condition.At(9), change.Condition);
        // The store counts the time to live, not this node's clock.
        Assert.Equal((TimeSpan.FromSeconds(1.5), UnixTime.None), (change.TimeToLive, change.Expiry));
        Assert.Equal(1u, change.Id.High >> 63); // hashed from the idempotency key
        Assert.NotEqual(0u, change.Fingerprint);
        await DeleteAsync("/k");
        Assert.Equal((null, Condition.Exists), (_store.LastChange!.Value, _store.LastChange.Condition));
        Assert.Equal(0u, _store.LastChange.Id.High >> 63);
    }

    [Fact]
    public async Task An_unknown_outcome_says_when_the_change_was_received_and_a_repeat_passes_that_on()
    {
        const string Received = "Idempotency-Received";
        var (id, age) = (("Idempotency-Key", "x"), ("Idempotency-Age", "1"));
        _store.Write = new Outcome.Unknown("No answer.");
        var received = (await PutAsync("/k", "1", id)).Is(504).Header(Received)!;
        Assert.Equal($"{Clock.GetUtcNow().ToUnixTimeMilliseconds()}", received);
        Assert.Null((await PutAsync("/k", "1", id, age, (Received, received))).Is(504).Header(Received));
        Assert.Equal(received, $"{_store.LastChange!.FirstReceived.Milliseconds}");
        (await PutAsync("/k", "1", id, age, (Received, "noon"))).IsProblem(400, "bad-request");
    }

    [Fact]
    public async Task A_repeat_says_how_old_it_is()
    {
        var id = ("Idempotency-Key", "x");
        (await PutAsync("/k", "1", id, ("Idempotency-Age", "2.5"))).Is(201);
        Assert.InRange(_store.LastChange!.RepeatAge.TotalSeconds, 2.5, 2.5 + Poll.Patience.TotalSeconds);
        (await PutAsync("/k", "1", id)).Is(201);
        Assert.Equal(0, _store.LastChange!.RepeatAge.TotalMilliseconds);
        (await PutAsync("/k", "1", id, ("Idempotency-Age", "0"))).Is(201); // a client may round a quick retry to 0
        Assert.True(_store.LastChange!.RepeatAge.TotalMilliseconds >= 1);
        const string Batch = """{"operations":[{"op":"increment","key":"k","idempotencyKey":"x"}]}""";
        (await Node.SendAsync("POST", "/_/batch", Json(Batch), ("Idempotency-Age", "0"))).Is(200);
        Assert.True(_store.LastChange!.RepeatAge.TotalMilliseconds >= 1); // a batch adds the time since it arrived
        foreach (var wrong in new[] { "-1", "soon", "", "1e99" })
            (await PutAsync("/k", "1", id, ("Idempotency-Age", wrong))).IsProblem(400, "bad-request");
    }

    [Theory]
    [InlineData("PUT /k?idempotencyKey=x", """{"value":1}""")]
    [InlineData("POST /_/batch", """{"operations":[{"op":"increment","key":"k","idempotencyKey":"x"}]}""")]
    public async Task The_time_that_its_body_took_counts_in_the_age_of_a_repeat(string request, string body)
    {
        using var client = await SlowClient.SendAsync(
            Node,
            $"{request} HTTP/1.1\r\nHost: {Node.Address.Authority}\r\nContent-Type: application/json\r\n"
            + $"Content-Length: {body.Length}\r\nIdempotency-Age: 2\r\nExpect: 100-continue\r\n\r\n");
        Assert.StartsWith("HTTP/1.1 100", await client.BeginningOfAnswerAsync());
        Clock.Skip(seconds: 500);
        await client.ContinueAsync(body);
        await Poll.UntilAsync("the store has the change", () => _store.LastChange is not null);
        Assert.InRange(_store.LastChange!.RepeatAge.TotalSeconds, 502, 502 + Poll.Patience.TotalSeconds);
    }

    [Fact]
    public async Task A_defect_is_a_problem_without_a_stack_trace_and_its_cause_is_in_the_log()
    {
        _store.Failure = new InvalidOperationException("the secret cause");
        ApiAnswer[] answers = [await GetAsync("/k"), await PutAsync("/k", "1"), await DeleteAsync("/k")];
        foreach (var answer in answers)
            Assert.DoesNotContain("secret", answer.IsProblem(500, "internal"));
        Assert.Equal(3, Node.Log.Errors.Count);
        Assert.All(Node.Log.Errors, error => Assert.Contains("the secret cause", error));
    }

    [Fact]
    public async Task A_read_keeps_its_request_open_when_its_client_disconnects()
    {
        _store.Hanging = new();
        using var patience = new CancellationTokenSource();
        var read = Node.SendAsync("GET", "/k", null, patience.Token);
        await _store.Hanging.Begun.Soon();
        await patience.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => read);
        Assert.False(_store.Hanging.CanBeAbandoned);
        _store.Hanging.End();
        (await GetAsync("/k")).Is(404);
        Assert.Empty(Node.Log.Errors);
    }

    [Fact]
    public async Task A_value_stored_through_another_interface_cannot_break_an_answer()
    {
        _store.Read = new ReadResult.Found(new("{broken"u8.ToArray(), "application/json"), 4, null);
        Assert.Equal("""{"key":"k","value":"{broken","revision":4}""", (await GetAsync("/k")).Is(200).Text);
        _store.Read = new ReadResult.Found(new("x"u8.ToArray(), "text/plain\r\nSet-Cookie: a=b"), 4, null);
        Assert.Equal("application/octet-stream", (await GetAsync("/k?raw")).Is(200).ContentType);
        _store.Read = new ReadResult.Found(new("x"u8.ToArray(), ""), 4, null);
        Assert.Equal("application/octet-stream", (await GetAsync("/k?raw")).Is(200).ContentType);
    }

    private protected override IKeyValueStore CreateStore() => _store;
}
