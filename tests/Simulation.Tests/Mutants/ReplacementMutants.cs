using OrleansKv.Replication;
using OrleansKv.Replication.Background;
using OrleansKv.Replication.Cluster;

namespace OrleansKv.Simulation.Mutants;

/// <summary>Wrong readings of the rules by which a disk is replaced; simulated as whole hosts.</summary>
internal static class ReplacementMutants
{
    public static IEnumerable<Mutant> All =>
    [
        .. Written.Select(mutant => mutant with { Theme = "replaced" }),
    ];

    private static IEnumerable<Mutant> Written =>
    [
        new("a new disk is filled from one voter", 500, new Edit(
            typeof(Learner), "FillAsync", "filling.Voters.Select(voter => CopyAsync",
            "filling.Voters.Take(1).Select(voter => CopyAsync")),
        new("a new disk gets its vote before it is filled", 500, new Edit(
            typeof(Learner), "CopyAsync",
            "if (!await Copy(voter, link).TryCopyAsync(before.Epoch, cancellation)) return unreachable;",
            "_ = Copy(voter, link);")),
        new("a disk that is being filled votes", 500, new Edit(
            typeof(NodeMembership), "HasVote", "HasVote => Mine is not null", "HasVote => _configuration is not null")),
        new("the revisions of erased rows are not copied", 1000, new Edit(
            typeof(Learner), "FillAsync", "copied.Max(point => point.Revision)", "0")),
        new("every node decides about a replacement", 1000, new Edit(
            typeof(ReplicaHost), "ReplaceAsync", "if (coordinator == _options.Node)", "if (coordinator != default)")),
        new("a replaced disk votes when it comes back", 500,
            new Edit(
                typeof(Formation), "Join",
                "Join(NodeId from, ClusterConfiguration other) => other.HasMember(self, diskId)",
                "Join(NodeId from, ClusterConfiguration other) => other.Find(self) is not null"),
            new Edit(
                typeof(NodeMembership), "IsMine",
                "voter.Node == _options.Node && voter.DiskId == _replica.Store.Identity.DiskId",
                "voter.Node == _options.Node"),
            new Edit(
                typeof(NodeMembership), "IsMember", "?.HasMember(theirs.Node, theirs.DiskId) == true",
                "?.Find(theirs.Node) is not null")),
    ];
}
