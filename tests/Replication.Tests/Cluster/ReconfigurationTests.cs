using OrleansKv.Consensus;
using OrleansKv.Replication.Peers;

namespace OrleansKv.Replication.Cluster;

/// <remarks>docs/internals/protocol/nodes.md, Changing the voters.</remarks>
public sealed class ReconfigurationTests
{
    private const string Listed = "A,B,C,D,E,F,G,H";

    private static readonly NodeId A = NodeId.Parse("A");
    private static readonly NodeId C = NodeId.Parse("C");
    private static readonly NodeId D = NodeId.Parse("D");
    private static readonly ClusterConfiguration Three = Formed("ABC");

    [Theory]
    [InlineData("A", "BC", "", "", "A", "ABC")]
    [InlineData("ABC", "DE", "", "", "AB", "ABCDE")]
    [InlineData("ABC", "DEF", "ABC", "", "AC", "DEF")]
    [InlineData("ABCDE", "", "DE", "", "ABC", "ABC")]
    [InlineData("ABCDE", "", "", "E", "ABC", "ABCDE")]
    [InlineData("ABC", "AD", "CH", "", "AB", "ABD")]
    public void A_change_begins_while_a_majority_of_both_sets_is_up(
        string voters, string add, string remove, string replace, string up, string target)
    {
        var mine = Formed(voters);
        var (result, next) = Plan(mine, new(Set(add), Set(remove), Set(replace)), up);
        Assert.Equal(new(Set(target)), result);
        Assert.Equal((2, Set(voters), Set(target)), (next!.ConfigurationEpoch, next.Current, next.Target));
        Assert.Equal((Set(add) - Set(voters)) | Set(replace), next.NewDisks);
        Assert.Equal(mine with { ConfigurationEpoch = 3 }, next.Cancel());
        Assert.Equal((Set(target), false), (next.Finish().Current, next.Finish().IsJoint));
    }

    [Theory]
    [InlineData("ABC", "", "ABC", "", "ABC", "at least one voter", false)]
    [InlineData("ABC", "DEFGH", "", "", "ABC", "8 voters", false)]
    [InlineData("ABC", "D", "D", "", "ABC", "both added and removed", false)]
    [InlineData("ABC", "Z", "", "", "ABC", "address of Z is not known", true)]
    [InlineData("ABC", "", "", "D", "ABC", "There is no node D", false)]
    [InlineData("ABC", "", "", "A", "ABC", "--instead-of A", false)]
    [InlineData("A", "", "", "A", "A", "no other disk", false)]
    [InlineData("ABC", "D", "", "", "A", "does not reach B,C", true)]
    [InlineData("ABC", "", "", "C", "A", "does not reach B", true)]
    [InlineData("ABC", "", "B", "", "AB", "a majority of A,C must be up", true)]
    public void What_cannot_finish_is_refused(
        string voters, string add, string remove, string replace, string up, string why, bool isTransient) =>
        Refuses(why, isTransient, Plan(Formed(voters), new(Set(add), Set(remove), Set(replace)), up));

    [Fact]
    public void A_new_disk_must_answer_be_unused_and_be_known_to_all()
    {
        var add = new VoterChange(Set("D"));
        var empty = Empty(D);
        Refuses("start D with an empty data folder", true, With());
        Refuses("is not empty", false, With(empty with { IsLost = true }));
        Refuses("is not empty", false, With(empty with { Configuration = Formed("AB") }));
        var canceled = Three.Begin(Set("ABCD"), new Dictionary<NodeId, Guid> { [D] = empty.DiskId });
        Refuses("is not empty", false, With(empty with { Configuration = canceled }));
        Refuses("C has no address for D", true, With(empty, Empty(C) with { Configured = "A,B,C" }));
        Assert.NotNull(With(empty with { Configuration = Three }).Next);

        (VoterChangeResult, ClusterConfiguration? Next) With(params Hello[] met) => Reconfiguration.Plan(
            Three, add, new(A, Set("ABCD"), Set("ABC"), met.ToDictionary(hello => hello.Node)));
    }

    [Fact]
    public void No_refusal_advises_emptying_a_disk_that_may_be_healthy()
    {
        var registered = Empty(C) with { DiskId = Three.Find(C)!.DiskId, Configuration = Three };
        Assert.All(
            [RefusalOf("A"), RefusalOf("C", registered), RefusalOf("C")],
            refusal => Assert.DoesNotMatch("empty|away", refusal));
        Assert.Contains("move its data folder away", RefusalOf("C", registered with { IsLost = true }));

        static string RefusalOf(string node, params Hello[] met) => Reconfiguration.Plan(
            Three, new(default, default, Set(node)),
            new(A, Set("ABC"), Set("AB"), met.ToDictionary(hello => hello.Node))).Result.Refusal!;
    }

    [Fact]
    public void Asking_again_changes_nothing_and_another_change_has_to_wait()
    {
        var change = new VoterChange(Set("D"), Set("C"));
        var joint = Plan(Three, change, "ABC").Next!;
        Assert.Equal((new(Set("ABD")), null), Plan(joint, change, "ABC"));
        Assert.Equal((new(Set("ABD")), null), Plan(joint, VoterChange.To(Set("ABD")), "ABC"));
        Assert.Equal((new(Set("ABD"), IsDone: true), null), Plan(joint.Finish(), change, "ABD"));
        Refuses("from A,B,C to A,B,D", false, Plan(joint, new(Set("E")), "ABC"));
        Refuses("or cancel it", false, Plan(joint, VoterChange.To(Set("ABC")), "ABC"));
    }

    [Fact]
    public void A_replacement_whose_new_disk_is_lost_too_is_canceled_for_the_next_one()
    {
        var joint = Plan(Three, new(Replace: Set("C")), "AB").Next!;
        Assert.Equal(joint.Cancel(), Plan(joint, new(Replace: Set("C")), "AB").Next);
        Refuses("disk of C is being replaced", false, Plan(joint, new(Replace: Set("B")), "AB"));
    }

    [Fact]
    public void One_of_two_voters_replaces_the_disk_of_the_other_alone()
    {
        var next = Plan(Formed("AB"), new(Replace: Set("B")), "A").Next!;
        Assert.Equal((Set("A"), Set("AB"), Set("B")), (next.Current, next.Target, next.NewDisks));
    }

    /// <remarks>Rule R44.</remarks>
    [Fact]
    public void The_ballots_of_a_new_disk_never_repeat_those_of_the_old_one()
    {
        var (old, replaced) = (Three.Find(C)!, Plan(Three, new(Replace: Set("C")), "AB").Next!.Find(C)!);
        Assert.Equal(7, old.BallotBoot(7));
        Assert.True(replaced.BallotBoot(1) > old.BallotBoot(uint.MaxValue));
    }

    private static (VoterChangeResult Result, ClusterConfiguration? Next) Plan(
        ClusterConfiguration mine, VoterChange change, string up)
    {
        var met = ((change.Add - mine.Current) | change.Replace).ToArray().ToDictionary(node => node, Empty);
        return Reconfiguration.Plan(mine, change, new(A, Set(Listed.Replace(",", "")), Set(up), met));
    }

    private static void Refuses(
        string why, bool isTransient, (VoterChangeResult Result, ClusterConfiguration? Next) plan)
    {
        Assert.Contains(why, plan.Result.Refusal, StringComparison.Ordinal);
        Assert.Equal((isTransient, null), (plan.Result.IsTransient, plan.Next));
    }

    private static Hello Empty(NodeId node) => new(node, Guid.NewGuid(), Listed, false, null);

    private static NodeSet Set(string names) => NodeSet.Of(names.Select(name => NodeId.Parse($"{name}")));

    private static ClusterConfiguration Formed(string names) =>
        new(Guid.NewGuid(), 1, [.. Set(names).ToArray().Select(node => new Voter(node, Guid.NewGuid()))]);
}
