namespace OrleansKv.Client.Tests;

/// <summary>docs/client.md, Where a transaction goes.</summary>
public sealed class RoutingKeysTests
{
    private readonly RoutingKeys _routing = new();

    [Fact]
    public void Unrelated_transactions_are_routed_by_their_first_key_in_sort_order()
    {
        Assert.Equal("a", Write("a", "b"));
        Assert.Equal("c", Write("d", "c", "d"));
    }

    [Theory]
    [InlineData("index", 5)]
    [InlineData("total", 5)]
    [InlineData("total", int.MaxValue)]
    public void A_shared_key_wins_in_either_position_from_its_second_use(string shared, int records)
    {
        Write("order/0", shared);
        for (var i = 1; i < 3 * RoutingKeys.GenerationKeys; i++)
        {
            var order = $"order/{i % records}";
            Assert.Equal(shared, i % 2 == 0 ? Write(order, shared) : Write(shared, order));
        }
    }

    [Fact]
    public void A_key_that_is_only_compared_is_shared_too()
    {
        Choose(Increments("a").If("lease", Condition.Exists));
        Assert.Equal("lease", Choose(Increments("b").If("lease", Condition.Exists)));
    }

    [Fact]
    public void Transfers_between_a_few_accounts_converge_on_one_key()
    {
        var random = new Random(1);
        var chosen = Enumerable.Range(0, 1000).Select(_ => Write($"k{random.Next(8)}", $"k{random.Next(8)}")).ToArray();
        Assert.Single(chosen.Skip(100).Distinct());
    }

    [Fact]
    public void Transfers_between_many_accounts_are_spread_over_the_nodes()
    {
        var random = new Random(1);
        NodeId[] nodes = [NodeId.Parse("A"), NodeId.Parse("B"), NodeId.Parse("C")];
        var owners = Enumerable.Range(0, 30_000)
            .Select(_ => Write($"k{random.Next(20_000)}", $"k{random.Next(20_000)}"))
            .Select(key => Rendezvous.Owner(key!, nodes)).ToArray();
        Assert.All(nodes, node => Assert.InRange(owners.Count(owner => owner == node), 9_000, 11_000));
    }

    [Fact]
    public void A_key_that_is_no_longer_used_is_forgotten()
    {
        Write("total");
        for (var i = 0; i < 2 * RoutingKeys.GenerationKeys; i++) Write($"k{i}");
        Assert.Equal("a", Write("a", "total"));
    }

    [Fact]
    public void A_reader_follows_the_writers_of_its_keys_and_is_not_counted()
    {
        var read = new Transaction().Then(new BatchOperation.Get("b"));
        Assert.Null(Choose(read));
        Assert.Equal("a", Write("a", "b"));
        Assert.Equal("a", Choose(read));
        Assert.Null(Choose(new Transaction()));
    }

    private static Transaction Increments(params string[] keys) =>
        new Transaction().Then(keys.Select(key => new BatchOperation.Increment(key)));

    private string? Write(params string[] keys) => Choose(Increments(keys));

    private string? Choose(Transaction transaction) => _routing.Choose(new(transaction))?.Text;
}
