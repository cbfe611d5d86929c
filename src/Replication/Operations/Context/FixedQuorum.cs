using OrleansKv.Consensus;
using OrleansKv.Replication.Cluster;

namespace OrleansKv.Replication.Operations.Context;

/// <summary>A view of the node with a pinned quorum, for rounds that must not follow a change of the voters.</summary>
internal sealed class FixedQuorum(ITermSource terms, INodeState node, Quorum quorum) : ITermSource, INodeState
{
    public long Epoch => terms.Epoch;

    public Quorum Quorum => quorum;

    public bool HasVote => node.HasVote;

    public bool IsOutside => node.IsOutside;

    public bool AwaitsUpgrade => node.AwaitsUpgrade;

    public bool IsSwitching => false;

    /// <summary>
    /// Creates a context whose rounds count by the given quorum. Its requests fail once the replicas have left the
    /// configuration of the quorum (rule R45).
    /// </summary>
    public static ClusterContext Of(ClusterContext cluster, Quorum quorum)
    {
        var counting = new FixedQuorum(cluster.Terms, cluster.Node, quorum);
        return cluster.With(cluster.Replicas.Listed, counting, counting);
    }

    /// <summary>
    /// Creates a context whose rounds count only the voters from before a change (rules R72 and R74).
    /// </summary>
    public static ClusterContext OfOld(ClusterContext cluster, Quorum quorum) =>
        Of(cluster, quorum with { New = quorum.Old });

    public Ballot NewTerm() => terms.NewTerm();

    public void Observe(Ballot ballot) => terms.Observe(ballot);
}
