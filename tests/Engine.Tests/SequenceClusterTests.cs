namespace OrleansKv.Engine.Tests;

/// <summary>One sequence, and three real replicas that all push onto it.</summary>
[Tier(2)]
public sealed class SequenceClusterTests : ThreeEngines
{
    private const int Count = 300;

    private static readonly Key Prefix = Key.From("log/");

    [Theory]
    [InlineData(false), InlineData(true)]
    public async Task A_take_gets_the_head_of_a_sequence_only_if_its_prefix_names_the_heads(bool descending)
    {
        foreach (var key in new[] { "A", "_sequences/a/", "_sequences/b/", "_sequences0", "z" })
            await Engines[0].ChangeAsync(Anyone, Key.From(key), Change.Increment(default, 1), default);
        var all = new ListQuery("", null, 1) { Descending = descending };
        Assert.Empty(await DrainAsync(all with { From = "_sequences/a", To = "_sequences/c" }));
        Assert.Equal(["A", "_sequences0", "z"], await DrainAsync(all));
        Assert.Empty(await DrainAsync(all with { Prefix = "_seq" }));
        Assert.Equal(["_sequences/a/", "_sequences/b/"], await DrainAsync(all with { Prefix = "_sequences/" }));

        async Task<List<string>> DrainAsync(ListQuery range)
        {
            var keys = new List<string>();
            while ((await Engines[0].TakeAsync(Anyone, range, null, _ => 0, default)).OrThrow() is { Entry: { } taken })
                keys.Add(taken.Key.Text);
            return [.. keys.Order(StringComparer.Ordinal)];
        }
    }

    [Fact]
    public async Task A_push_sent_to_two_nodes_gets_one_position_and_a_reader_passes_over_none()
    {
        var writers = Engines.Select(engine => engine.Sequences).ToArray();
        var positions = new long[Count];
        var reading = ReadAsync();
        await Parallel.ForAsync(0, Count, new ParallelOptions { MaxDegreeOfParallelism = 45 }, async (i, _) =>
        {
            var both = await Task.WhenAll(PushAsync(writers[i % 3], i), PushAsync(writers[i / 3 % 3], i));
            positions[i] = Assert.Single(both.Distinct());
        }).Soon();
        var read = await reading.Soon();
        Assert.Equal(Enumerable.Range(0, Count).Select(i => $"{i}"), positions.Select(n => read[(int)n - 1]));
        var head = await Engines[0].GetAsync(Anyone, Key.From("_sequences/log/"), default, default);
        Assert.Equal(Value.FromJson(Count), head.OrThrow().OrThrow()!.Value);
        Assert.True(head.Value.OrThrow()!.Revision < Count, "Pushes that wait together share a transaction.");
    }

    /// <summary>A busy machine may let an attempt run into its deadline.</summary>
    private static async Task<long> PushAsync(SequenceWriter writer, int number)
    {
        var put = new Idempotency($"{number}").Identify(Prefix, Change.Set(default, Value.FromText($"{number}")));
        while (true)
            if ((await writer.PushAsync(Anyone, Prefix, put)).OrThrow() is var result
                and not (Outcome.NotApplied or Outcome.Unknown))
                return result.OrThrow(Prefix.Text).Number!.Value;
    }

    private async Task<List<string>> ReadAsync()
    {
        var (values, query) = (new List<string>(), new ListQuery(Prefix.Text, null, 7));
        for (var turn = 0; values.Count < Count; turn++)
        {
            var page = (await Engines[turn % 3].ListAsync(Anyone, query, default)).OrThrow();
            foreach (var (key, entry) in page.Keys)
            {
                values.Add(System.Text.Encoding.UTF8.GetString(entry.Value.Bytes.Span));
                Assert.Equal(SequenceKeys.KeyAt(Prefix.Text, values.Count), key.Text);
            }
            query = query with { After = page.Cursor ?? (page.Keys is [.., var last] ? last.Key.Text : query.After) };
        }
        return values;
    }
}
