using System.Collections.Concurrent;
using System.Diagnostics;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using OrleansKv.Client;
using static OrleansKv.Client.BatchOperation;

namespace OrleansKv.Engine.Tests.FrontEnds;

/// <summary>
/// Runs each case through every front end of one node. A case sets up the key in the replica, and looks there
/// afterward.
/// </summary>
/// <remarks>docs/changes.md; the exceptions are those of its section "Where the interfaces differ".</remarks>
[Collection(nameof(FrontEndNode))]
public sealed class FrontEndTests(FrontEndNode node)
{
    private static readonly Value Text = Value.FromText("7");
    private static readonly WriteOptions IfAbsent = new() { Condition = Condition.Absent };
    private static readonly WriteOptions IfExists = new() { Condition = Condition.Exists };

    public static TheoryData<string> FrontEnds => [.. FrontEnd.Names];

    [Theory, MemberData(nameof(FrontEnds))]
    public async Task Every_operation_has_the_same_outcome_and_effect(string name)
    {
        foreach (var given in OperationCases.All)
        {
            var operation = given.Spelling.Operation;
            var expected = (FrontEnd.Of(operation, given.Result), given.After);
            if (name == "Redis" && operation is Append(_, var end, _) && given.Result is not WriteResult.TooLong)
            {
                byte[] joined = [.. (given.Before?.Bytes ?? default).Span, .. end.Bytes.Span];
                var type = given.Before?.ContentType ?? Value.Binary;
                expected = (FrontEnd.Number(joined.Length), KeyDraft.StringOf(joined, type));
            }
            Assert.Equal((given.Name, expected), (given.Name, await RunAsync(name, operation, given.Before)));
        }
    }

    [Theory, MemberData(nameof(FrontEnds))]
    public async Task Conditions_on_existence_and_a_touch_have_the_same_outcome_and_effect(string name)
    {
        var other = Value.FromText("other");
        Assert.Equal((FrontEnd.Done, other), await RunAsync(name, new Set("k", other, IfAbsent), null));
        Assert.Equal((FrontEnd.Unmet, Text), await RunAsync(name, new Set("k", other, IfAbsent), Text));
        Assert.Equal((FrontEnd.Done, other), await RunAsync(name, new Set("k", other, IfExists), Text));
        Assert.Equal((FrontEnd.Unmet, null), await RunAsync(name, new Set("k", other, IfExists), null));
        Assert.Equal((FrontEnd.Done, null), await RunAsync(name, new Delete("k"), Text));
        Assert.Equal((FrontEnd.Unmet, null), await RunAsync(name, new Delete("k"), null));
        Assert.Equal((FrontEnd.Unmet, null), await RunAsync(name, new Touch("k", TimeSpan.FromHours(1)), null));
        Assert.Equal((FrontEnd.Done, Text), await RunAsync(name, new Touch("k", TimeSpan.FromHours(1)), Text));
        var left = (await ReadAsync(name, "k"))!.ExpiresAt!.Value - DateTimeOffset.UtcNow;
        Assert.InRange(left.TotalMinutes, 50, 61);
        var minusZero = Value.FromText("-0");
        Assert.Equal((FrontEnd.Refused, minusZero), await RunAsync(name, new Increment("k"), minusZero));
        Assert.Equal(
            (FrontEnd.Number(1), Value.FromJson(1)),
            await RunAsync(name, new Increment("k"), new(minusZero.Bytes, Value.Json)));
    }

    [Theory, MemberData(nameof(FrontEnds))]
    public async Task Awkward_keys_are_stored_and_found_under_their_names(string name)
    {
        string[] keys =
        [
            " ", "a b", "a/b", "/a//b/", "a%2Fb", "%", "+", "🌱", "e\u0301", "\"q\" 'q' \\", "@at", "{\"a\": 1}", "*",
            "-dash", ".", "..", "clear", "\t\n", "a\0b", new('k', 900), new('é', 450),
        ];
        foreach (var key in keys)
        {
            Assert.Equal((key, (FrontEnd.Done, Text)), (key, await RunAsync(name, new Set(key, Text), null)));
            Assert.Equal((key, FrontEnd.Bytes(Text.Bytes)), (key, (await RunAsync(name, new Get(key), Text)).Outcome));
        }
    }

    [Theory, MemberData(nameof(FrontEnds))]
    public async Task Values_keep_their_bytes_and_their_media_types(string name)
    {
        var random = new byte[Limits.ValueBytes];
        new Random(1).NextBytes(random);
        Value[] values =
        [
            Value.FromText(""), Value.FromText("a\r\nb\0\n"), Value.FromText("\ufeffx"), new(random, "image/png"),
            new("-1.50e+3"u8.ToArray(), Value.Json), new("""{"a": 1, "a": [2.0]}"""u8.ToArray(), Value.Json),
            new("null"u8.ToArray(), Value.Json), new("<a/>"u8.ToArray(), "application/xml"),
        ];
        foreach (var value in values)
        {
            var stored = name == "Redis" ? KeyDraft.StringOf(value.Bytes) : value;
            Assert.Equal((FrontEnd.Done, stored), await RunAsync(name, new Set("k", value), null));
            Assert.Equal(FrontEnd.Bytes(value.Bytes), (await RunAsync(name, new Get("k"), value)).Outcome);
        }
    }

    [Theory, InlineData("HTTP"), InlineData("Orleans"), InlineData("embedded")]
    public async Task The_white_space_around_JSON_is_stored_and_returned(string name)
    {
        var client = ((ClientFrontEnd)node.Open(name)).Client;
        var padded = new Value("  {\"a\": 1}\n"u8.ToArray(), Value.Json);
        await client.SetAsync("padded/set", padded);
        await client.BatchAsync([new Set("padded/batch", padded)]);
        var pushed = await client.PushAsync("padded/queue/", padded);
        foreach (var key in new[] { "padded/set", "padded/batch", pushed })
        {
            Assert.Equal(padded, (await ReadAsync(name, key))?.Value);
            Assert.Equal(padded, (await client.TakeAsync(new() { Prefix = key }))?.Value);
        }
    }

    [Theory, MemberData(nameof(FrontEnds))]
    public async Task An_overdue_key_is_absent_to_every_operation(string name)
    {
        (BatchOperation, string)[] cases =
        [
            (new Get("k"), FrontEnd.Unmet), (new GetAndDelete("k"), FrontEnd.Unmet),
            (new Increment("k"), FrontEnd.Number(1)),
            (new Append("k", Text), FrontEnd.Number(1)), (new Touch("k", TimeSpan.FromHours(1)), FrontEnd.Unmet),
            (new Set("k", Text, IfAbsent), FrontEnd.Done), (new Set("k", Text, IfExists), FrontEnd.Unmet),
            (new Delete("k"), FrontEnd.Unmet),
        ];
        foreach (var (operation, outcome) in cases)
            Assert.Equal((operation, outcome), (operation, (await RunAsync(name, operation, Text, true)).Outcome));
    }

    [Fact]
    public async Task An_expiry_gets_its_own_revision_and_ends_the_one_before()
    {
        var (store, key) = (node.Store.Inner, Key.From("expiring"));
        for (var i = 0; i < 5; i++)
        {
            var first = await PutAsync(default, expiresAt: 1000);
            Assert.Null((await store.GetAsync(key, Consistency.Local, default) as ReadResult.Found)?.ExpiresAt);
            Assert.Equal(new Outcome.ConditionFailed(null), await PutAsync(Condition.At(RevisionOf(first))));
            var second = RevisionOf(await PutAsync(default, expiresAt: 1000));
            Assert.Equal(new Outcome.Committed(second + 2, true), await PutAsync(default));
        }

        ValueTask<Outcome> PutAsync(Condition condition, long expiresAt = 0) =>
            store.ChangeAsync(key, Change.Set(node.Engine.Ids.Next(), Text, condition, expiresAt), default);

        static long RevisionOf(Outcome result) => Assert.IsType<Outcome.Committed>(result).Revision;
    }

    [Theory, MemberData(nameof(FrontEnds))]
    public async Task No_front_end_takes_a_key_beyond_the_format_or_one_of_the_store(string name)
    {
        var longest = node.Open(name).Application is null ? Limits.KeyBytes : 900;
        Assert.Equal(FrontEnd.Done, await node.Open(name).RunAsync(new Set(new('k', longest), Text)));
        foreach (var key in new[] { new('k', longest + 1), "", "_/tokens", "_/apps/shop/k", "_/new" })
            Assert.Equal((key, FrontEnd.Refused), (key, await node.Open(name).RunAsync(new Set(key, Text))));
        foreach (var key in new[] { "_/tokens", "_/apps/shop/k" })
            Assert.Equal((key, FrontEnd.Refused), (key, await node.Open(name).RunAsync(new Get(key))));
    }

    [Theory]
    [InlineData(FrontEndNode.Limited, HealthStatus.Healthy), InlineData("revoked", HealthStatus.Unhealthy)]
    public async Task The_health_check_of_a_client_needs_only_a_valid_token(string token, HealthStatus expected)
    {
        using var client = node.NewHttpClient(token);
        var check = new StoreHealthCheck(client, Poll.Patience);
        var result = await check.CheckHealthAsync(new() { Registration = new("store", check, null, null) });
        Assert.Equal(expected, result.Status);
    }

    [Theory, MemberData(nameof(FrontEnds))]
    public async Task The_limits_of_the_node_apply_at_its_ports(string name)
    {
        var (limits, full) = (node.Engine.Options, Value.FromText("1234"));
        var (beyond, applies) = (Value.FromText("12347"), IsPort(name));
        (limits.MaxKeyBytes, limits.MaxValueBytes) = (2, 4);
        try
        {
            Assert.Equal((FrontEnd.Done, full), await RunAsync(name, new Set("é", full), null));
            Assert.Equal(
                applies ? (FrontEnd.Refused, null) : (FrontEnd.Done, full),
                await RunAsync(name, new Set("ké", full), null));
            Assert.Equal(
                applies ? (FrontEnd.Refused, Text) : (FrontEnd.Done, beyond),
                await RunAsync(name, new Set("k", beyond), Text));
            Assert.Equal(
                applies ? (FrontEnd.Refused, full) : (FrontEnd.Number(5), beyond),
                await RunAsync(name, new Append("k", Text), full));
        }
        finally
        {
            (limits.MaxKeyBytes, limits.MaxValueBytes) = (Limits.KeyBytes, Limits.ValueBytes);
        }
    }

    /// <summary>
    /// The front ends inside Orleans have no tokens: a certificate, or the process itself, is the grant.
    /// </summary>
    [Theory]
    [InlineData("HTTP"), InlineData("HTTP batch"), InlineData("Redis"), InlineData("kv")]
    public async Task A_token_allows_its_role_on_its_keys(string name)
    {
        Func<string, BatchOperation>[] changes =
        [
            key => new Set(key, Text), key => new Delete(key), key => new Increment(key), key => new Append(key, Text),
            key => new GetAndDelete(key), key => new Touch(key, TimeSpan.FromHours(1)),
        ];
        foreach (var change in changes)
        {
            Assert.Equal(
                (FrontEnd.Forbidden, Text), await RunAsync(name, change("k"), Text, token: FrontEndNode.Reader));
            Assert.Equal(
                (FrontEnd.Forbidden, Text), await RunAsync(name, change("k"), Text, token: FrontEndNode.Limited));
            Assert.Equal(
                await RunAsync(name, change("k"), Text),
                await RunAsync(name, change("mine/k"), Text, token: FrontEndNode.Limited));
        }
        Assert.Equal(
            (FrontEnd.Bytes(Text.Bytes), Text), await RunAsync(name, new Get("k"), Text, token: FrontEndNode.Reader));
        Assert.Equal((FrontEnd.Forbidden, Text), await RunAsync(name, new Get("k"), Text, token: FrontEndNode.Limited));
    }

    /// <summary>On a busy machine an attempt may itself outlast so short a deadline, and is then unknown.</summary>
    [Theory, MemberData(nameof(FrontEnds))]
    public async Task Without_a_majority_a_call_ends_by_its_deadline_as_not_carried_out(string name)
    {
        await RunAsync(name, new Get("k"), Text);
        node.Store.Outage = (_, _) => Task.CompletedTask;
        try
        {
            foreach (var operation in new BatchOperation[] { new Get("k"), new Set("k", Value.FromText("new")) })
                await Poll.UntilAsync("it is reported as not carried out", async () =>
                    await node.Open(name).RunAsync(operation, TimeSpan.FromSeconds(0.2)) == FrontEnd.Unavailable);
        }
        finally
        {
            node.Store.Outage = null;
        }
    }

    [Theory]
    [InlineData("Orleans batch"), InlineData("embedded batch")]
    public async Task A_batch_that_runs_in_its_client_has_one_deadline_for_all_its_operations(string name)
    {
        var (deadline, begun) = (TimeSpan.FromSeconds(0.2), new ConcurrentDictionary<OperationId, bool>());
        node.Store.Outage = (key, change) =>
        {
            var time = Stopwatch.StartNew();
            if (key == Stored(name, name)) begun[change!.Id] = true;
            return Poll.UntilAsync("the deadline has passed", () => time.Elapsed > deadline);
        };
        try
        {
            var results = await ((ClientFrontEnd)node.Open(name)).Client
                .BatchAsync([new Increment(name), new Increment(name), new Increment(name)], deadline);
            Assert.All(results.Skip(1), result => Assert.True(
                result is BatchResult.Written(WriteResult.NotApplied), $"{result}"));
            Assert.InRange(begun.Count, 0, 1);
        }
        finally
        {
            node.Store.Outage = null;
        }
    }

    private static bool IsPort(string name) => name.Split(' ')[0] is not ("Orleans" or "embedded");

    /// <returns>How it ended, and the value that the key has then.</returns>
    private async Task<(string Outcome, Value? After)> RunAsync(
        string name, BatchOperation operation, Value? before, bool isOverdue = false, string token = FrontEndNode.Admin)
    {
        var arrange = Change.Set(node.Engine.Ids.Next(), before!, expiresAt: isOverdue ? 1000 : 0);
        (await node.Store.Inner.ChangeAsync(Stored(name, operation.Key), arrange, default)).OrThrow(operation.Key);
        return (await node.Open(name, token).RunAsync(operation), (await ReadAsync(name, operation.Key))?.Value);
    }

    private async Task<ReadResult.Found?> ReadAsync(string name, string key) =>
        (await node.Store.Inner.GetAsync(Stored(name, key), Consistency.Linearizable, default)).OrThrow();

    private Key Stored(string name, string key) => StoreEngine.Stored(
        new(Grant.Everything("the test"), FrontEndRules.Default) { Application = node.Open(name).Application },
        Key.From(key));
}
