using OrleansKv.Api.Tests.Support;

namespace OrleansKv.Api.Tests;

/// <summary>Reliable queues over HTTP. The .NET clients' tests in Engine.Tests cover their semantics.</summary>
public sealed class QueueTests : ApiTest
{
    private const string Claim = "/_/claim?prefix=q/";

    [Fact, Tier(2)]
    public async Task Every_command_on_the_page_prints_what_the_page_shows() => Assert.Empty(
        await TestKit.HttpContract.Transcript.DifferencesAsync(
            Path.Combine(TestKit.Processes.Repository.Root, "docs/queues.md"), Node.Address.Authority));

    [Theory]
    [InlineData("/_/claim"), InlineData("/_/claim?prefix="), InlineData("/_/claim?prefix=q/~queue/dead/")]
    [InlineData(Claim + "&lease=0"), InlineData(Claim + "&lease=-1"), InlineData(Claim + "&lease=30s")]
    [InlineData(Claim + "&lease=NaN"), InlineData(Claim + "&lease=Infinity"), InlineData(Claim + "&lease=")]
    [InlineData(Claim + "&lease=99999999999999999999999999999999"), InlineData(Claim + "&wait=301")]
    [InlineData(Claim + "&maxAttempts=0"), InlineData(Claim + "&maxAttempts=1.5")]
    [InlineData("/_/ack"), InlineData("/_/ack?receipt="), InlineData("/_/ack?receipt=abc")]
    [InlineData("/_/ack?receipt=RECEIPTx"), InlineData("/_/ack?receipt=RECEIPT&delay=1")]
    [InlineData("/_/nack?receipt=RECEIPT&delay=-1"), InlineData("/_/nack?receipt=RECEIPT&delay=9999999999")]
    [InlineData("/_/extend?receipt=RECEIPT&lease=0"), InlineData("/_/extend?receipt=RECEIPT&lease=604801")]
    [InlineData("/_/dead/retry?prefix=q/"), InlineData("/_/dead/retry?prefix=q/&id=7")]
    public async Task A_malformed_request_gets_a_400_and_changes_no_job(string target)
    {
        var receipt = await ClaimNewAsync();
        await PushAsync();
        var before = (await GetAsync("/_/keys?prefix=q/")).Text;
        (await PostAsync(target.Replace("RECEIPT", receipt))).IsProblem(400, "bad-request");
        Assert.Equal(before, (await GetAsync("/_/keys?prefix=q/")).Text);
    }

    [Fact]
    public async Task A_delay_must_be_a_number_of_seconds_and_is_part_of_the_request_that_a_retry_repeats()
    {
        foreach (var delay in new[] { "-1", "soon", "9999999999" }) (await PushAsync($"&delay={delay}")).Is(400);
        (await PushAsync("&delay=1.5&idempotencyKey=a")).Is(201);
        (await PushAsync("&delay=1.5&idempotencyKey=a")).Is(201);
        (await PushAsync("&delay=2&idempotencyKey=a")).Is(422);
        Clock.Advance(TimeSpan.FromSeconds(1.499));
        (await PostAsync(Claim)).Is(204);
        Clock.Advance(TimeSpan.FromSeconds(2.001));
        Assert.Equal(
            """{"depth":1,"due":1,"delayed":0,"claimed":0,"dead":0,"oldestDueAge":2}""",
            (await GetAsync("/_/queue?prefix=q/")).Text);
    }

    [Fact]
    public async Task A_receipt_whose_job_has_been_claimed_again_gets_a_412_unless_its_request_was_applied_before()
    {
        var receipt = await ClaimNewAsync();
        (await PostAsync($"/_/nack?receipt={receipt}&idempotencyKey=a")).Is(204);
        Assert.Equal(2, (await PostAsync(Claim)).Json.GetProperty("attempt").GetInt32());
        (await PostAsync($"/_/nack?receipt={receipt}&idempotencyKey=a")).Is(204);
        foreach (var route in new[] { "ack", "nack", "extend" })
            Assert.Contains("stale", (await PostAsync($"/_/{route}?receipt={receipt}")).Is(412).Text);
        var refused =
            await TransactAsync($$"""{"op":"put","key":"k","value":1},{"op":"ack","receipt":"{{receipt}}"}""");
        Assert.Equal(1, refused.Is(412).Json.GetProperty("index").GetInt32());
        (await GetAsync("/k")).Is(404);
        (await PostAsync(Claim)).Is(204);
    }

    [Fact]
    public async Task A_transaction_pushes_after_the_entries_that_exist_and_acknowledges()
    {
        var receipt = await ClaimNewAsync();
        await PutAsync($"/{SequenceKeys.KeyAt("q/", 2)}", "1");
        var done = await TransactAsync(
            $$"""{"op":"ack","receipt":"{{receipt}}"},{"op":"push","prefix":"q/","value":7}""");
        Assert.Equal(
            """[{"status":204},{"status":201,"key":"q/00000000000000000003","position":3}]""",
            done.Is(200).Json.GetProperty("results").GetRawText());
    }

    [Theory]
    [InlineData("""{"op":"push","value":1}"""), InlineData("""{"op":"push","prefix":"q/"}""")]
    [InlineData("""{"op":"push","key":"q/","value":1}"""), InlineData("""{"op":"ack","receipt":7}""")]
    [InlineData("""{"op":"push","prefix":"q/","value":1,"delay":-1}"""), InlineData("""{"op":"ack"}""")]
    [InlineData("""{"op":"push","prefix":"q/","value":1,"delay":1e300}""")]
    [InlineData("""{"op":"push","prefix":"q/","value":1}""", 127)]
    public async Task A_malformed_or_oversized_transaction_gets_a_400(string operation, int times = 1)
    {
        (await TransactAsync(string.Join(',', Enumerable.Repeat(operation, times)))).IsProblem(400, "bad-request");
        Assert.Empty((await GetAsync("/_/keys")).Json.GetProperty("keys").EnumerateArray());
    }

    [Fact]
    public async Task Dead_letters_are_listed_in_pages()
    {
        for (var i = 0; i < 3; i++)
        {
            await PostAsync($"/_/nack?receipt={await ClaimNewAsync("&maxAttempts=1")}");
            Clock.Advance(TimeSpan.FromSeconds(1));
        }
        var first = (await GetAsync("/_/dead?prefix=q/&limit=2")).Json;
        var last = (await GetAsync($"/_/dead?prefix=q/&cursor={first.GetProperty("cursor")}")).Json;
        Assert.Equal(
            Enumerable.Range(1, 3).Select(position => SequenceKeys.KeyAt("q/", position)),
            new[] { first, last }.SelectMany(page => page.GetProperty("jobs").EnumerateArray())
                .Select(job => job.GetProperty("key").GetString()));
    }

    [Fact]
    public async Task A_waiting_claim_holds_no_capacity_and_ends_when_its_node_stops()
    {
        var waiting = PostAsync(Claim + "&wait=300");
        await Node.Begun.WaitAsync().Soon();
        (await PostAsync(Claim + "&wait=0.05")).Is(204);
        await Poll.UntilAsync("it is parked", () => Node.Engine.Admission.Requests.Count == 0);
        Assert.False(waiting.IsCompleted);
        await Node.StopAsync().Soon();
        (await waiting.Soon()).IsProblem(503, "not-applied");
    }

    [Fact]
    public async Task A_worker_that_disconnects_while_it_waits_claims_nothing()
    {
        using var gone = new CancellationTokenSource();
        var waiting = Node.SendAsync("POST", Claim + "&wait=300", null, gone.Token);
        await Node.Begun.WaitAsync().Soon();
        await gone.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => waiting);
        await Node.Ended.WaitAsync().Soon();
        await PushAsync();
        Assert.Equal(1, (await PostAsync(Claim)).Is(200).Json.GetProperty("attempt").GetInt32());
    }

    private async Task<string> ClaimNewAsync(string options = "")
    {
        await PushAsync();
        return (await PostAsync(Claim + options)).Is(200).Json.GetProperty("receipt").GetString()!;
    }

    private Task<ApiAnswer> PushAsync(string options = "") =>
        Node.SendAsync("POST", "/_/push?prefix=q/" + options, Text("job"));

    private Task<ApiAnswer> TransactAsync(string operations) =>
        Node.SendAsync("POST", "/_/txn", Json($$"""{"then":[{{operations}}]}"""));

    private Task<ApiAnswer> PostAsync(string target) => Node.SendAsync("POST", target);
}
