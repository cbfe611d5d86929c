using OrleansKv.Consensus;

namespace OrleansKv.Consensus.Tests;

/// <remarks>docs/internals/protocol/registers.md, rules R6 and R20.</remarks>
public sealed class TallyTests
{
    [Theory]
    [InlineData(1, 1)]
    [InlineData(2, 2)]
    [InlineData(3, 2)]
    [InlineData(4, 3)]
    [InlineData(5, 3)]
    [InlineData(7, 4)]
    public void A_quorum_is_the_smallest_majority(int voters, int quorum)
    {
        Assert.Equal(quorum, Quorum.MajorityOf(voters));
        Assert.True(2 * quorum > voters && 2 * (quorum - 1) <= voters);
    }

    [Fact]
    public void A_round_is_won_by_a_majority_and_lost_once_none_is_possible()
    {
        var tally = new Tally(Quorum.Of(NodeSet.First(3), 1));
        Assert.True(tally.Add(Node(1), yes: true));
        Assert.True(tally.Add(Node(2), yes: false));
        Assert.False(tally.IsWon);
        Assert.False(tally.IsLost);
        Assert.True(tally.Add(Node(3), yes: true));
        Assert.True(tally.IsWon);
        Assert.False(tally.IsLost);
    }

    [Fact]
    public void A_voter_counts_once_whatever_it_says_later()
    {
        var tally = new Tally(Quorum.Of(NodeSet.First(2).With(Node(26)), 1));
        Assert.False(tally.Add(Node(3), yes: true));
        Assert.True(tally.Add(Node(26), yes: false));
        Assert.False(tally.Add(Node(26), yes: true));
        Assert.False(tally.Add(Node(26), yes: false));
        Assert.False(tally.IsLost);
        Assert.True(tally.Add(Node(1), yes: false));
        Assert.True(tally.IsLost);
    }

    /// <remarks>Rule R71.</remarks>
    [Theory]
    [InlineData("ABC", "CDE", "", "AB", false)]
    [InlineData("ABC", "CDE", "", "DE", false)]
    [InlineData("ABC", "CDE", "", "ADE", false)]
    [InlineData("ABC", "CDE", "", "ACD", true)]
    [InlineData("ABC", "CDE", "", "ABDE", true)]
    [InlineData("A", "ABC", "", "BC", false)]
    [InlineData("ABC", "ABC", "C", "AC", false)]
    [InlineData("ABC", "ABC", "C", "AB", true)]
    public void A_joint_round_needs_a_majority_of_both_sets_of_disks(
        string old, string next, string replaced, string yes, bool isWon)
    {
        var tally = new Tally(new(2, new(Set(old), Set(replaced)), new(Set(next))));
        foreach (var node in tally.Quorum.Members.ToArray()) tally.Add(node, Set(yes).Contains(node));
        Assert.Equal((isWon, !isWon, true), (tally.IsWon, tally.IsLost, tally.IsComplete));
    }

    private static NodeSet Set(string names) => NodeSet.Of(names.Select(name => NodeId.Parse($"{name}")));

    private static NodeId Node(byte number) => new(number);
}
