namespace OrleansKv.Engine.Tests;

/// <summary>Transactions and edits that meet at three real replicas.</summary>
public sealed class TransactionClusterTests : ThreeEngines
{
    private static readonly Key Shared = Key.From("shared");

    [Theory, Tier(2)]
    [InlineData(4), InlineData(Limits.LargeTransactionKeys)]
    public async Task The_largest_transaction_with_the_longest_keys_is_committed_once(int count)
    {
        var value = new Value(new byte[Limits.TransactionBytes / count], "x/" + new string('t', 250));
        Key[] keys = [.. Enumerable.Range(0, count).Select(i => Key.From($"{i}".PadRight(Limits.KeyBytes, 'k')))];
        var request = new TransactionRequest(
            [], [.. keys.Select(key => new KeyOperation(key, Change.Set(default, value)))], [])
        {
            Idempotency = new("once"),
        };
        var (first, again) = (await TransactAsync(0, request), await TransactAsync(1, request));
        Assert.Equal((count, false, true), (first.Results.Count, first.IsRetry, again.IsRetry));
        var read = (await Engines[2].ReadTogetherAsync(Anyone, keys, default)).OrThrow();
        Assert.Equal(
            first.Results.Select(result => ((Value?)value, result.Written!.OrThrow("").Revision)),
            read.Select(state => (state.Value, state.Revision)));
    }

    [Fact]
    public async Task Guarded_withdrawals_at_all_nodes_take_exactly_what_the_account_has()
    {
        await Engines[0].ChangeAsync(Anyone, Shared, Change.Increment(default, 1000), default);
        var withdrawal = new TransactionRequest(
            [new(Shared, Condition.AtLeast(30))], [new(Shared, Change.Increment(default, -30))], []);
        var ends = await Task.WhenAll(Enumerable.Range(0, 64).Select(i => TransactAsync(i % 3, withdrawal)));
        Assert.Equal(
            Enumerable.Range(0, 33).Select(i => (long?)(10 + (30 * i))),
            ends.Where(end => end.Succeeded).Select(end => end.Results[0].Written!.OrThrow("").Number).Order());
    }

    /// <summary>A compare-and-set alone would lose to the increments every time.</summary>
    [Fact]
    public async Task Edits_at_all_nodes_and_plain_increments_are_each_applied_once()
    {
        var editors = Array.ConvertAll(Engines, engine => new KeyEditor(engine));
        var edits = Task.WhenAll(Enumerable.Range(0, 30).Select(i => EditAsync(editors[i % 3])));
        var plain = await Task.WhenAll(Enumerable.Range(0, 6).Select(i => IncrementAsync(Engines[i % 3]))).Soon();
        var sums = (await edits).Concat(plain).SelectMany(some => some).Order().ToList();
        Assert.Equal(Enumerable.Range(1, sums.Count).Select(i => (long)i), sums);

        static async Task<List<long>> EditAsync(KeyEditor editor)
        {
            var (seen, sum) = (new List<long>(), 0L);
            while (seen.Count < 10)
                if ((await editor.EditAsync(Anyone, Shared, draft => sum = SumOf(draft.Increment(1)))).Value
                    is Outcome.Committed)
                    seen.Add(sum);
            return seen;
        }

        async Task<List<long>> IncrementAsync(StoreEngine engine)
        {
            var (seen, one) = (new List<long>(), Change.Increment(default, 1));
            while (!edits.IsCompleted)
                seen.Add(SumOf((await engine.ChangeAsync(Anyone, Shared, one, default)).Value));
            return seen;
        }

        static long SumOf(Outcome result) => result.OrThrow(Shared.Text).Number!.Value;
    }

    /// <remarks>Rule R109. Few keys are measured under their locks, and many before they are locked.</remarks>
    [Theory]
    [InlineData(1), InlineData(12)]
    public async Task A_retry_gets_its_first_result_although_that_made_the_keys_too_large(int counters)
    {
        Key[] compared = [.. Enumerable.Range(0, 8).Select(i => Key.From($"large{i}"))];
        foreach (var key in compared) await Engines[0].ChangeAsync(Anyone, key, Put(1_000_000), default);
        var increments = Enumerable.Range(0, counters)
            .Select(i => new KeyOperation(Key.From($"counter{i}"), Change.Increment(default, 1)));
        var request = new TransactionRequest(
            [.. compared.Select(key => new KeyCondition(key, Condition.Exists))],
            [.. increments, new(Shared, Put(500_000))], []);
        Assert.True((await TransactAsync(0, request with { Idempotency = new("once") })).Succeeded);

        foreach (var age in new[] { TimeSpan.Zero, TimeSpan.FromSeconds(1) })
        {
            var again = await TransactAsync(1, request with { Idempotency = new("once") { Age = age } });
            Assert.True(again.IsRetry);
            Assert.Equal(1, again.Results[0].Written!.OrThrow("").Number);
        }
        var other = await Engines[2].TransactAsync(Anyone, request with { Idempotency = new("new") }, _ => 0, default);
        Assert.IsType<Outcome.TooLong>(other.OrThrow().Result);

        static Change Put(int bytes) => Change.Set(default, new Value(new byte[bytes], Value.Binary));
    }

    [Fact]
    public async Task Drafts_stop_growing_long_before_they_fill_the_memory()
    {
        var (longest, filled) = (new Value(new byte[Limits.ValueBytes], Value.Binary), 0);
        Key[] keys = [.. Enumerable.Range(0, 100).Select(i => Key.From($"{i}"))];
        var ended = await Engines[0].EditTogetherAsync(Anyone, keys, Enumerable.Range(0, 100).ToHashSet(), (all, _) =>
        {
            for (filled = 0; filled < all.Count; filled++) all[filled].Set(longest);
            return new(true);
        });
        Assert.Equal((TransactionPlan.TooMuchWritten, 32), (ended.Value, filled));
    }

    private async Task<TransactionOutcome> TransactAsync(int node, TransactionRequest request)
    {
        var outcome = (await Engines[node].TransactAsync(Anyone, request, _ => 0, default)).OrThrow();
        outcome.Result.OrThrow("");
        return outcome;
    }
}
