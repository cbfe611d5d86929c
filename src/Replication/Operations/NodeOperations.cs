using OrleansKv.Replication.Peers;
using OrleansKv.Replication.Replicas;

namespace OrleansKv.Replication.Operations;

/// <summary>Builds the parts that serve clients and peers, each from those before it.</summary>
internal sealed class NodeOperations
{
    public NodeOperations(
        ClusterContext cluster, Replica replica, PeerLinks links, QuorumOperations quorum, KeyOwners owners)
    {
        Quorum = quorum;
        Owners = owners;
        Forwarding = new(cluster, owners, quorum, links, new(replica), replica.Rows);
        Forwarded = new(cluster, quorum);
        Dispatches = new(cluster, owners, Forwarding);
        Reads = new(cluster, owners, quorum.Proposers, quorum, Forwarding);
        Transactions = new(cluster, replica, Forwarding, quorum, Dispatches);
        Lister = new(cluster, Reads.ReadListedAsync);
        Next = new(cluster, replica, Lister, Reads.ReadListedAsync);
        Histories = new(cluster, quorum, Forwarding, Reads, Lister.Scan);
        Snapshots = new(cluster, replica);
        Messages = new(cluster);
        Gate = new(cluster);
    }

    public QuorumOperations Quorum { get; }

    public KeyOwners Owners { get; }

    public Forwarding Forwarding { get; }

    public ForwardedOperations Forwarded { get; }

    public ChangeDispatches Dispatches { get; }

    public KeyReads Reads { get; }

    public Coordinator Transactions { get; }

    public KeyLister Lister { get; }

    public NextKeys Next { get; }

    public KeyHistories Histories { get; }

    public SnapshotReader Snapshots { get; }

    public PeerMessages Messages { get; }

    public ChangeGate Gate { get; }
}
