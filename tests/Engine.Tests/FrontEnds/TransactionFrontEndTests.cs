using OrleansKv.Client;
using static OrleansKv.Client.BatchOperation;

namespace OrleansKv.Engine.Tests.FrontEnds;

/// <summary>Runs each transaction through every front end of one node that has transactions in this form.</summary>
/// <remarks>docs/transactions.md.</remarks>
[Collection(nameof(FrontEndNode))]
public sealed class TransactionFrontEndTests(FrontEndNode node)
{
    private static readonly Value Seven = Value.FromText("7"), Word = Value.FromText("word");

    public static TheoryData<string> Clients => ["HTTP", "Orleans", "embedded"];

    public static TheoryData<string> FrontEnds => ["HTTP", "Orleans", "embedded", "kv"];

    [Theory, MemberData(nameof(FrontEnds))]
    public async Task Every_operation_has_the_outcome_that_it_has_alone_and_a_failure_undoes_the_others(string name)
    {
        foreach (var given in OperationCases.All)
        {
            var operation = given.Spelling.Operation;
            await ArrangeAsync(name, (operation.Key, given.Before), ("other", null));
            var outcome = await node.Open(name).RunAsync(new Transaction().Then(new Set("other", Word), operation));
            var alone = FrontEnd.Of(operation, given.Result);
            var isCarriedOut = given.Result is WriteResult.Committed
                || operation is Delete(_, null) or GetAndDelete(_, null);
            Assert.Equal(
                (given.Name, isCarriedOut ? $"then: done; {alone}" : alone, given.After, isCarriedOut ? Word : null),
                (given.Name, outcome, await ValueAsync(name, operation.Key), await ValueAsync(name, "other")));
        }
    }

    [Theory, MemberData(nameof(FrontEnds))]
    public async Task The_first_list_is_carried_out_only_if_every_comparison_holds(string name)
    {
        var revision = await ArrangeAsync(name, ("none", null), ("a", Seven));
        (string Key, Condition Condition, bool Holds)[] comparisons =
        [
            ("a", Condition.At(revision), true), ("a", Condition.At(revision + 1), false),
            ("a", Condition.Exists, true), ("none", Condition.Exists, false),
            ("none", Condition.Absent, true), ("a", Condition.Absent, false),
            ("a", Condition.ValueEquals("7"), true), ("a", Condition.ValueEquals("8"), false),
            ("a", Condition.AtLeast(7), true), ("a", Condition.AtLeast(8), false),
            ("a", Condition.AtMost(7), true), ("a", Condition.AtMost(long.MinValue), false),
            ("none", Condition.AtMost(0), true), ("none", Condition.AtLeast(1), false),
        ];
        foreach (var (key, condition, holds) in comparisons)
        {
            var transaction = new Transaction().If("a", Condition.Exists).If(key, condition)
                .Then(new Set("branch", Seven)).Else(new Set("branch", Word), new Get("a"));
            Assert.Equal(
                (condition, holds ? "then: done" : $"else: done; {FrontEnd.Bytes(Seven.Bytes)}", holds ? Seven : Word),
                (condition, await node.Open(name).RunAsync(transaction), await ValueAsync(name, "branch")));
        }
    }

    [Theory, MemberData(nameof(Clients))]
    public async Task A_bound_on_a_value_that_is_no_integer_runs_neither_list(string name)
    {
        await ArrangeAsync(name, ("a", Value.FromJson(30.5)), ("branch", null));
        var ended = await ClientOf(name).TryTransactAsync(new Transaction()
            .If("a", Condition.AtLeast(1)).Then(new Set("branch", Word)).Else(new Set("branch", Word)));
        Assert.Contains("'a'", Assert.IsType<WriteResult.WrongType>(ended.Outcome).Reason);
        Assert.Null(await ValueAsync(name, "branch"));
    }

    [Theory, MemberData(nameof(Clients))]
    public async Task A_bound_guards_one_change_too_and_makes_up_no_key(string name)
    {
        await ArrangeAsync(name, ("used", null));
        var (frontEnd, quota) = (node.Open(name), new WriteOptions { Condition = Condition.AtMost(1) });
        Assert.Equal(FrontEnd.Unmet, await frontEnd.RunAsync(new Delete("used", quota)));
        foreach (var outcome in new[] { FrontEnd.Number(1), FrontEnd.Number(2), FrontEnd.Unmet })
            Assert.Equal(outcome, await frontEnd.RunAsync(new Increment("used", 1, quota)));
    }

    [Theory, MemberData(nameof(FrontEnds))]
    public async Task Operations_see_those_before_them_and_only_a_plain_delete_may_find_nothing(string name)
    {
        await ArrangeAsync(name, ("a", null));
        var steps = new Transaction().Then(new Delete("a"), new Get("a"), new Set("a", Seven), new Increment("a", 2));
        Assert.Equal(
            $"then: {FrontEnd.Unmet}; {FrontEnd.Unmet}; done; {FrontEnd.Number(9)}",
            await node.Open(name).RunAsync(steps));

        var strict = new Transaction().Then(new Delete("a"), new Delete("a", WriteOptions.IfExists));
        Assert.Equal(FrontEnd.Unmet, await node.Open(name).RunAsync(strict));
        Assert.NotNull(await ValueAsync(name, "a"));
    }

    [Theory, MemberData(nameof(FrontEnds))]
    public async Task Past_a_limit_or_with_a_key_of_the_store_nothing_is_written(string name)
    {
        await ArrangeAsync(name, ("a", null));
        var large = new Value(new byte[Limits.ValueBytes], Value.Binary);
        BatchOperation[][] refused =
        [
            [.. Enumerable.Range(0, Limits.LargeTransactionKeys).Select(i => new Get($"k{i}"))],
            [.. "bcde".Select(key => new Set($"{key}", large))], [new Get("_/tokens")], [new Set("_/new", Word)],
        ];
        foreach (var more in refused)
            Assert.Equal(
                FrontEnd.Refused,
                await node.Open(name).RunAsync(new Transaction().Then(new Set("a", Word)).Then(more)));
        Assert.Null(await ValueAsync(name, "a"));
    }

    [Theory]
    [InlineData("HTTP"), InlineData("kv")]
    public async Task A_token_must_allow_every_key_also_in_the_list_that_is_not_carried_out(string name)
    {
        await ArrangeAsync(name, ("mine/a", null), ("a", null));
        var (limited, reader) = (node.Open(name, FrontEndNode.Limited), node.Open(name, FrontEndNode.Reader));
        static Transaction Own() => new Transaction().Then(new Set("mine/a", Word));
        Transaction[] forbidden =
            [Own().If("a", Condition.Absent), Own().Then(new Get("a")), Own().Else(new Delete("a"))];
        foreach (var transaction in forbidden) Assert.Equal(FrontEnd.Forbidden, await limited.RunAsync(transaction));
        Assert.Equal(FrontEnd.Forbidden, await reader.RunAsync(new Transaction().Else(new Delete("a"))));
        Assert.Null(await ValueAsync(name, "mine/a"));

        Assert.Equal("then: done", await limited.RunAsync(Own()));
        Assert.Equal($"then: {FrontEnd.Unmet}", await reader.RunAsync(new Transaction().Then(new Get("a"))));
    }

    [Theory, MemberData(nameof(Clients))]
    public async Task A_repeat_with_the_idempotency_key_is_applied_once_and_a_refusal_names_its_operation(string name)
    {
        await ArrangeAsync(name, ("n", null), ("word", Word));
        var client = ClientOf(name);
        var transaction = new Transaction { IdempotencyKey = name }.Then(new Increment("n", 5), new Get("n"));
        var (first, again) = (await client.TransactAsync(transaction), await client.TransactAsync(transaction));
        Assert.Equal((true, first.Results[0]), (again.Succeeded, again.Results[0]));
        Assert.Equal(first.Results[1], again.Results[1]);
        await Assert.ThrowsAsync<IdempotencyMismatchException>(
            () => client.TransactAsync(transaction.Then(new Get("m"))));
        Assert.Equal(5, await client.GetAsync<int>("n"));

        var wrong = new Increment("word");
        var refused = await client.TryTransactAsync(
            new Transaction().If("n", Condition.Absent).Then(new Get("a"), new Get("b")).Else(new Get("n"), wrong));
        Assert.Equal((false, wrong), (refused.Succeeded, refused.Refused));
        Assert.IsType<WriteResult.NotANumber>(refused.Outcome);
    }

    /// <remarks>Rule R180. Without a receipt, a rejected request leaves no trace, and its repeat is applied.</remarks>
    [Theory, MemberData(nameof(Clients))]
    public async Task A_later_call_with_the_idempotency_key_gets_the_first_result_even_if_that_changed_nothing(
        string name)
    {
        await ArrangeAsync(name, ("n", Seven));
        var client = ClientOf(name);
        var create = new Set("n", Word, WriteOptions.IfAbsent with { IdempotencyKey = $"alone at {name}" });
        var inBatch = new Set("n", Word, WriteOptions.IfAbsent with { IdempotencyKey = $"batch at {name}" });
        var guarded = new Transaction { IdempotencyKey = $"guarded at {name}" }
            .If("n", Condition.Absent).Then(new Set("n", Word));
        var first = await CallAllAsync();
        await ArrangeAsync(name, ("n", null));
        Assert.Equal(first, await CallAllAsync());
        Assert.Null(await ValueAsync(name, "n"));

        async Task<(WriteResult, BatchResult, bool)> CallAllAsync() => (
            await client.TryChangeAsync(create), (await client.BatchAsync([inBatch]))[0],
            (await client.TransactAsync(guarded)).Succeeded);
    }

    [Theory, MemberData(nameof(Clients))]
    public async Task Only_a_key_that_the_caller_chose_costs_a_transaction_and_no_watch_sees_its_receipt(string name)
    {
        var client = ClientOf(name);
        string[] keys = [$"own at {name}", $"chosen at {name}", $"last at {name}"];
        await using var events = client.WatchAsync("").GetAsyncEnumerator();
        Assert.True(await events.MoveNextAsync().AsTask().Soon());

        // A transaction locks an absent key first, which takes a revision.
        var own = (await client.TryIncrementAsync(keys[0], 1)).OrThrow("");
        var chosen = (await client.TryIncrementAsync(keys[1], 1, new() { IdempotencyKey = "a" })).OrThrow("");
        Assert.Equal(own.Revision + 1, chosen.Revision);

        // The repeat waits for the release of the receipt, so an event for it would precede that of the last key.
        Assert.Equal(chosen, await client.TryIncrementAsync(keys[1], 1, new() { IdempotencyKey = "a" }));
        await client.SetAsync(keys[2], 1);
        while (await events.MoveNextAsync().AsTask().Soon() && (events.Current as StoreEvent.Put)?.Key != keys[2])
            Assert.DoesNotContain("_/receipts/", $"{events.Current}");
    }

    [Theory, MemberData(nameof(Clients))]
    public async Task Concurrent_updates_lose_nothing_and_no_read_sees_one_in_part(string name)
    {
        string[] accounts = ["from", "to"];
        await ArrangeAsync(name, ("from", null), ("to", null));
        var client = ClientOf(name);
        var transfers = Task.WhenAll(Enumerable.Range(0, 12).Select(_ => client.UpdateManyAsync(accounts, keys =>
        {
            keys.Set("from", keys.Get<int>("from") - 1);
            keys.Set("to", keys.Get<int>("to") + 1);
        })));
        do Assert.Equal(0, (await client.GetManyAsync<int>(accounts)).Sum(entry => entry?.Value ?? 0));
        while (!transfers.IsCompleted);
        await transfers;
        Assert.Equal([-12, 12], (await client.GetManyAsync<int>(accounts)).Select(entry => entry!.Value));
    }

    [Fact]
    public async Task Of_takes_that_are_repeated_at_the_same_time_each_gets_one_entry_of_its_own()
    {
        var caller = new Caller(new("worker", Role.Write, ["jobs/"]), FrontEndRules.Default);
        string[] jobs = [.. Enumerable.Range(0, 6).Select(i => $"jobs/{i}")];
        await ArrangeAsync("HTTP", [.. jobs.Select(job => (job, (Value?)Word))]);
        var taken = await Task.WhenAll(Enumerable.Range(0, 12).Select(i => TakeAsync($"{i % 4}")));
        Assert.Equal([.. taken[..4], .. taken[..4], .. taken[..4]], taken);
        var left = await ClientOf("HTTP").ListAsync("jobs/").Select(entry => entry.Key).ToListAsync();
        Assert.Equal(jobs, left.Concat(taken[..4]).Order());

        async Task<string> TakeAsync(string id)
        {
            Taken? ended = null;
            await Poll.UntilAsync("the take is answered", async () => (ended = (await node.Engine.TakeAsync(
                caller, new("jobs/", null, 1), new(id), _ => 0, default)).OrThrow())!.Entry is not null);
            return ended!.Entry!.Key.Text;
        }
    }

    private IKeyValueClient ClientOf(string name) => ((ClientFrontEnd)node.Open(name)).Client;

    /// <returns>The revision of the last key.</returns>
    private async Task<long> ArrangeAsync(string name, params (string Key, Value? Value)[] entries)
    {
        var revision = 0L;
        foreach (var (key, value) in entries)
        {
            var change = Change.Set(node.Engine.Ids.Next(), value!);
            revision = (await node.Store.Inner.ChangeAsync(Stored(name, key), change, default)).OrThrow(key).Revision;
        }
        return revision;
    }

    private async Task<Value?> ValueAsync(string name, string key) =>
        (await node.Store.Inner.GetAsync(Stored(name, key), Consistency.Linearizable, default)).OrThrow()?.Value;

    private Key Stored(string name, string key) => StoreEngine.Stored(
        new(Grant.Everything("the test"), FrontEndRules.Default) { Application = node.Open(name).Application },
        Key.From(key));
}
