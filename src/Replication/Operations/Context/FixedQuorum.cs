using OrleansKv.Consensus;

namespace OrleansKv.Replication.Operations;

/// <summary>For rounds that count by one quorum, whatever the configuration of the node is by then.</summary>
internal sealed class FixedQuorum(ITermSource terms, Quorum quorum) : ITermSource
{
    public long Epoch => terms.Epoch;

    public Quorum Quorum => quorum;

    /// <summary>Its requests fail once the replicas have left the configuration of the quorum (rule R45).</summary>
    public static ClusterContext Of(ClusterContext cluster, Quorum quorum) =>
        cluster with { Terms = new FixedQuorum(cluster.Terms, quorum), IsSwitching = () => false };

    /// <summary>Counts by the old voters alone (rules R72 and R74).</summary>
    public static ClusterContext OfOld(ClusterContext cluster, Quorum quorum) =>
        Of(cluster, quorum with { New = quorum.Old });

    public Ballot NewTerm() => terms.NewTerm();

    public void Observe(Ballot ballot) => terms.Observe(ballot);
}
