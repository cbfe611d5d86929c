using OrleansKv.Consensus;
using OrleansKv.Storage;

namespace OrleansKv.Replication.Integrity;

/// <remarks>
/// docs/internals/protocol/replicas.md, rules R53 and R54. A copy is written as ballot, value, change number.
/// </remarks>
public sealed class KeyComparisonTests
{
    private const string None = "-";

    [Theory]
    [InlineData("5x 5x 5x", "equal")]
    [InlineData("- - -", "absent everywhere")]
    [InlineData("5 - 5", "a tombstone that one replica has erased first")]
    [InlineData("5 4 6", "tombstones")]
    public void Replicas_that_hold_the_same_value_or_none_are_the_same(string held, string what)
    {
        var verdict = new KeyComparison(Key.From("k")).Add(Look(held));
        Assert.True(verdict == ComparisonVerdict.Same, what);
    }

    [Theory]
    [InlineData("5x 5x 5y", "C")]
    [InlineData("5x 5y 5x", "B")]
    [InlineData("5x 5x 5", "C")]
    [InlineData("5x 5y 4z", "")]
    [InlineData("5x 5y 5z", "")]
    [InlineData("6x 5x 5y", "")]
    public void Two_entries_under_one_ballot_are_a_difference_at_first_sight(string held, string disputed)
    {
        var comparison = new KeyComparison(Key.From("k"));
        Assert.Equal(ComparisonVerdict.Different, comparison.Add(Look(held)));
        Assert.Equal(disputed, string.Concat(comparison.Disputed));
    }

    [Theory]
    [InlineData("5x 5x 4w", "C", "an older entry")]
    [InlineData("5x - 5x", "B", "a lost one")]
    [InlineData("5 5 4w", "C", "a deleted value")]
    [InlineData("5x 7z 5x", "B", "a newer one that no other replica got")]
    [InlineData("- 7z -", "B", "a value where none is")]
    [InlineData("7x 5x 4x", "", "no majority")]
    public void A_replica_that_examined_an_entry_and_lacks_it_differs(string held, string disputed, string what)
    {
        var comparison = new KeyComparison(Key.From("k"));
        Assert.Equal(ComparisonVerdict.Open, comparison.Add(Look(held)));
        Assert.Equal(ComparisonVerdict.Different, comparison.Add(Look(held)));
        Assert.True(disputed == string.Concat(comparison.Disputed), what);
    }

    [Fact]
    public void A_replica_that_is_catching_up_does_not_differ_however_long_that_takes()
    {
        var comparison = new KeyComparison(Key.From("k"));
        for (var look = 0; look < 10; look++)
            Assert.Equal(ComparisonVerdict.Open, comparison.Add(Look("5x 5x 4w", examined: 4)));
        Assert.Equal(ComparisonVerdict.Same, comparison.Add(Look("5x 5x 5x")));
        Assert.False(comparison.IsDifferent);
    }

    /// <summary>C has lost what it and A made chosen, and B is late: the entry of A is the right one.</summary>
    [Fact]
    public void A_majority_that_may_only_be_late_proves_nothing_against_a_newer_entry()
    {
        var comparison = new KeyComparison(Key.From("k"));
        HeldCopy[] Held()
        {
            var held = Look("5x 4w 4w");
            held[1] = held[1] with { Examined = Examined(4) };
            return held;
        }
        comparison.Add(Held());
        Assert.Equal(ComparisonVerdict.Different, comparison.Add(Held()));
        Assert.Empty(comparison.Disputed);
        Assert.Equal(ComparisonVerdict.Different, comparison.Add(Look("5x 5x 4w")));
        Assert.Equal("C", string.Concat(comparison.Disputed));
    }

    [Fact]
    public void A_key_that_always_changes_matches_once_all_replicas_stored_something_newer()
    {
        var comparison = new KeyComparison(Key.From("k"));
        Assert.Equal(ComparisonVerdict.Open, comparison.Add(Look("5x 4w 5x")));
        Assert.Equal(ComparisonVerdict.Open, comparison.Add(Look("6y 4w 7z")));
        Assert.Equal(ComparisonVerdict.Same, comparison.Add(Look("9a 8b 9a")));
    }

    [Fact]
    public void An_entry_that_changes_between_two_looks_is_no_difference()
    {
        var comparison = new KeyComparison(Key.From("k"));
        comparison.Add(Look("5x 4w 5x"));
        Assert.Equal(ComparisonVerdict.Open, comparison.Add(Look("6y 4w 5x")));
    }

    [Fact]
    public void Nothing_is_compared_across_a_clear()
    {
        var comparison = new KeyComparison(Key.From("k"));
        comparison.Add(Look("5x 4w 5x"));
        var (before, after) = (Look("5x 4w 5x"), Look("- 4w -"));
        Assert.Equal(ComparisonVerdict.Open, comparison.Add([before[0], after[1] with { Epoch = 2 }, before[2]]));
        HeldCopy[] cleared = [.. after.Select(copy => copy with { Epoch = 2 })];
        Assert.Equal(ComparisonVerdict.Open, comparison.Add(cleared));
    }

    /// <param name="examined">How far every replica has examined the changes of the others.</param>
    private static HeldCopy[] Look(string held, long examined = 100) =>
        [.. held.Split(' ').Select((text, i) => new HeldCopy(new((byte)(i + 1)), 1, Examined(examined), Copy(text)))];

    private static Dictionary<NodeId, long> Examined(long change) =>
        Enumerable.Range(1, 3).ToDictionary(i => new NodeId((byte)i), _ => change);

    private static StoredCopy Copy(string text) => text == None
        ? default
        : new(text[0] - '0', 1, new Ballot(text[0] - '0', new(1), 1, 1), text.Length > 1, text[^1]);
}
