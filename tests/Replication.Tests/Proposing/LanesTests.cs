namespace OrleansKv.Replication.Proposing;

public sealed class LanesTests
{
    /// <remarks>A shared read of a slot relies on this: docs/internals/protocol/transactions.md, rule R97.</remarks>
    [Fact]
    public async Task What_arrives_during_a_round_shares_the_next_ones_even_if_that_round_fails()
    {
        var (lanes, rounds) = (new Lanes<int, Item>((items, _) => items.Count < 2), new List<Item[]>());
        var (all, held) = (new Item[] { new(), new(), new(), new() }, new TaskCompletionSource());
        Assert.True(lanes.Add(1, all[0]));
        var running = lanes.RunAsync(1, items =>
        {
            rounds.Add([.. items]);
            return rounds.Count == 1 ? held.Task : Task.CompletedTask;
        });
        Assert.All(all[1..], item => Assert.False(lanes.Add(1, item)));
        Assert.True(lanes.Add(2, new()));
        held.SetException(new FormatException());
        await running.Soon();
        Assert.Equal([all[..1], all[1..3], all[3..]], rounds);
        Assert.Equal([true, false, false, false], all.Select(item => item.Task.IsFaulted));
        Assert.True(lanes.Add(1, new()));
    }

    private sealed class Item : TaskCompletionSource, IWaiter;
}
