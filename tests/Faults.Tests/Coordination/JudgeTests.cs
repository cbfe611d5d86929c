using OrleansKv.TestKit.Histories;
using static OrleansKv.TestKit.Histories.CallOutcome;

namespace OrleansKv.Faults.Coordination;

/// <summary>Each rule of the judges reports a correct history in which only that rule was then broken.</summary>
public sealed class JudgeTests
{
    /// <summary>The first lease expires while a write is in flight. The second one is broken.</summary>
    private static readonly LockHistory Lock = new(
        Leases: [new(Token: 5, 10, 20, TrustedUntil: 40), new(Token: 9, 30, 50, TrustedUntil: 70, Broken: 80)],
        Writes:
        [
            new(Id: 1, Token: 5, Sent: 25, Committed), new(Id: 2, Token: 5, Sent: 35, Unknown),
            new(Id: 3, Token: 5, Sent: 55, Unknown), new(Id: 4, Token: 9, Sent: 60, Committed),
            new(Id: 5, Token: 9, Sent: 65, NotApplied), new(Id: 6, Token: 9, Sent: 85, Unknown),
        ],
        Journal: [1, 4]);

    private static readonly QueueHistory Queue = new(
        Pushes:
        [
            new(Item: 1, 10, 20, Committed, "q/1"), new(Item: 2, 30, 40, Committed, "q/2"),
            new(Item: 3, 31, 41, Unknown, null), new(Item: 4, 32, 42, NotApplied, null),
        ],
        Takes: [new(11, 21, Item: null, null), new(50, 60, Item: 1, "q/1"), new(51, 61, Item: 2, "q/2")]);

    [Fact]
    public void A_write_with_an_unknown_outcome_may_take_effect_while_its_lease_lasts()
    {
        Assert.Empty(Lock.Violations());
        Assert.Empty((Lock with { Journal = [1, 2, 4] }).Violations());
    }

    [Theory]
    [InlineData("a lost lease wrote", new long[] { 1, 4, 2 })]
    [InlineData("a lost lease wrote", new long[] { 1, 3, 4 })]
    [InlineData("a lost lease wrote", new long[] { 1, 4, 6 })]
    [InlineData("a write was lost", new long[] { 4 })]
    [InlineData("a write was applied twice", new long[] { 1, 1, 4 })]
    [InlineData("a rejected write was applied", new long[] { 1, 4, 5 })]
    [InlineData("a write was never sent", new long[] { 1, 4, 7 })]
    public void A_wrong_journal_is_caught(string violation, long[] journal) =>
        AssertOnly(violation, (Lock with { Journal = journal }).Violations());

    [Theory]
    [InlineData("a token did not increase", 9, 90, 95, null)]
    [InlineData("a token did not increase", 7, 90, 95, null)]
    [InlineData("two holders overlap", 12, 62, 68, 69L)]
    public void A_wrong_third_lease_is_caught(string violation, long token, long requested, long granted, long? until)
    {
        var history = Lock with { Leases = [.. Lock.Leases, new(token, requested, granted, until)] };
        AssertOnly(violation, history.Violations());
    }

    [Fact]
    public void A_take_with_an_unknown_outcome_excuses_one_missing_item_and_no_more()
    {
        var first = Queue.Takes[1];
        QueueHistory.Take named = Queue.Takes[2] with { IsUnknown = true }, unnamed = new(52, 62, null, null, true);
        Assert.Empty(Queue.Violations());
        Assert.Empty(With(first, named));
        Assert.Empty(With(first, named, Queue.Takes[2]));
        Assert.Empty(With(first, unnamed));
        AssertOnly("items were lost", With(first));
        AssertOnly("items were lost", With(named));
        AssertOnly("items were lost", With(unnamed));

        static IEnumerable<string> With(params QueueHistory.Take[] takes) =>
            (Queue with { Takes = takes }).Violations();
    }

    [Theory]
    [InlineData("an item was taken twice", 70, 1L, "q/1", false)]
    [InlineData("an item was never pushed", 70, 9L, "q/9", false)]
    [InlineData("an item was never pushed", 22, 3L, "q/3", false)]
    [InlineData("a rejected push was applied", 70, 4L, "q/4", false)]
    [InlineData("an item has another key", 70, 1L, "q/7", true)]
    [InlineData("a take missed an item", 22, null, null, false)]
    public void A_wrong_take_is_caught(string violation, long sent, long? item, string? key, bool isUnknown)
    {
        var history = Queue with { Takes = [.. Queue.Takes, new(sent, sent + 1, item, key, isUnknown)] };
        AssertOnly(violation, history.Violations());
    }

    [Theory]
    [InlineData("two pushes got one key", "q/2")]
    [InlineData("keys are out of order", "q/0")]
    public void A_wrong_key_is_caught(string violation, string key)
    {
        var history = new QueueHistory(
            [.. Queue.Pushes, new(Item: 5, 33, 43, Committed, key)], [.. Queue.Takes, new(70, 80, Item: 5, key)]);
        AssertOnly(violation, history.Violations());
    }

    private static void AssertOnly(string violation, IEnumerable<string> found) =>
        Assert.StartsWith(violation, Assert.Single(found), StringComparison.Ordinal);
}
