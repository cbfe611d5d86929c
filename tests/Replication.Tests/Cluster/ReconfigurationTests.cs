using OrleansKv.Consensus;
using OrleansKv.Replication.Peers;

namespace OrleansKv.Replication.Cluster;

/// <remarks>docs/protocol.md, rule R43.</remarks>
public sealed class ReconfigurationTests
{
    private static readonly NodeId A = NodeId.Parse("A");
    private static readonly NodeId B = NodeId.Parse("B");
    private static readonly NodeId C = NodeId.Parse("C");
    private static readonly Guid New = Guid.NewGuid();

    private static readonly ClusterConfiguration First = new(
        Guid.NewGuid(), 1, [new(A, Guid.NewGuid()), new(B, Guid.NewGuid()), new(C, Guid.NewGuid())]);

    [Fact]
    public void The_voter_with_the_highest_name_among_the_others_decides_at_both_steps()
    {
        Assert.Equal(C, Reconfiguration.Coordinator(First, A));
        Assert.Equal(C, Reconfiguration.Coordinator(First, B));
        Assert.Equal(B, Reconfiguration.Coordinator(First, C));
        Assert.Equal(B, Reconfiguration.Coordinator(First.WithJoining(C, New), C));
    }

    [Fact]
    public void The_new_disk_joins_first_and_votes_in_the_next_configuration()
    {
        var joining = Replace(Empty(C, New)).Next!;
        Assert.Equal(2, joining.ConfigurationEpoch);
        Assert.Equal([A, B], joining.Voters.Select(voter => voter.Node));
        Assert.Equal(New, joining.Joining!.DiskId);
        Assert.Equal("A,B,C", joining.Names);
        var voting = Reconfiguration.Admit(joining, C, New).Next!;
        Assert.Equal(3, voting.ConfigurationEpoch);
        Assert.Equal([A, B, C], voting.Voters.Select(voter => voter.Node));
        Assert.Equal((New, 3), (voting.Find(C)!.DiskId, voting.Find(C)!.Joined));
        Assert.Null(voting.Joining);
    }

    [Fact]
    public void A_step_that_was_made_is_not_made_again()
    {
        var joining = First.WithJoining(C, New);
        Assert.Equal(new(Next: null), Replace(Empty(C, New), joining));
        Assert.Equal(new(Next: null), Reconfiguration.Admit(joining.WithJoined(), C, New));
    }

    [Fact]
    public void If_the_new_disk_is_lost_as_well_another_one_joins()
    {
        var another = Guid.NewGuid();
        var next = Replace(Empty(C, another), First.WithJoining(C, New)).Next!;
        Assert.Equal((3, another), (next.ConfigurationEpoch, next.Joining!.DiskId));
        Assert.Equal([A, B], next.Voters.Select(voter => voter.Node));
        Assert.NotNull(Reconfiguration.Admit(next, C, New).Refusal);
    }

    [Fact]
    public void A_disk_that_was_being_filled_when_another_took_its_place_may_join_again()
    {
        var first = First.WithJoining(C, New);
        var mine = first.WithJoining(C, Guid.NewGuid());
        var next = Replace(Empty(C, New) with { Configuration = first }, mine).Next!;
        Assert.Equal((4, New), (next.ConfigurationEpoch, next.Joining!.DiskId));
    }

    [Fact]
    public void A_refusal_says_what_to_do()
    {
        Refuses("There is no node D", Reconfiguration.Replace(First, B, NodeId.Parse("D"), null, _ => true));
        Refuses("start C with an empty data folder", Replace(null));
        Refuses("there is nothing to replace", Replace(Empty(C, First.Find(C)!.DiskId)));
        Refuses("C is not connected", Replace(Empty(C, First.Find(C)!.DiskId), isCounted: node => node != C));
        Refuses("lost its vote", Replace(Empty(C, First.Find(C)!.DiskId) with { IsLost = true }));
        Refuses("is not empty", Replace(Empty(C, New) with { Configuration = First }));
        Refuses("B does not reach A", Replace(Empty(C, New), isCounted: node => node != A));
        Refuses("disk of A is being replaced", Replace(Empty(C, New), First.WithJoining(A, New)));
        Refuses("no other disk", Reconfiguration.Replace(new(Guid.NewGuid(), 1, [new(A, New)]), A, A, null, _ => true));
    }

    [Fact]
    public void The_boots_of_two_disks_of_a_node_differ_in_ballots()
    {
        var (old, replaced) = (First.Find(C)!, First.WithJoining(C, New).WithJoined().Find(C)!);
        Assert.Equal(7, old.BallotBoot(7));
        Assert.True(replaced.BallotBoot(1) > old.BallotBoot(1_000_000_000));
    }

    private static Reconfiguration.Decision Replace(
        Hello? met, ClusterConfiguration? mine = null, Func<NodeId, bool>? isCounted = null) =>
        Reconfiguration.Replace(mine ?? First, B, C, met, isCounted ?? (_ => true));

    private static void Refuses(string why, Reconfiguration.Decision decision)
    {
        Assert.Null(decision.Next);
        Assert.Contains(why, decision.Refusal, StringComparison.Ordinal);
    }

    private static Hello Empty(NodeId node, Guid disk) => new(node, disk, "A,B,C", false, null);
}
