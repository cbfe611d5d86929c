using OrleansKv.Replication.Operations.Context;
using OrleansKv.Replication.Operations.Histories;
using OrleansKv.Replication.Operations.Listing;
using OrleansKv.Replication.Operations.Maintenance;
using OrleansKv.Replication.Operations.Proposing;
using OrleansKv.Replication.Operations.Routing;
using OrleansKv.Replication.Operations.Snapshots;
using OrleansKv.Replication.Operations.Transactions;
using OrleansKv.Replication.Peers;
using OrleansKv.Replication.Replicas;

namespace OrleansKv.Replication.Operations;

/// <summary>Creates and connects the components that serve a node's reads, writes, listings and transactions.</summary>
internal sealed class NodeOperations
{
    public NodeOperations(
        ClusterContext cluster, Replica replica, PeerLinks links, LocalProposers proposers, KeyOperations keys,
        KeyMaintenance maintenance, KeyOwners owners)
    {
        Keys = keys;
        Maintenance = maintenance;
        Clearing = new(cluster, proposers);
        Owners = owners;
        OwnerClient = new(cluster, owners, keys, links, new(replica), replica.Rows);
        OwnerServer = new(cluster, keys);
        Dispatcher = new(cluster, owners, OwnerClient);
        Reads = new(cluster, owners, proposers, keys, OwnerClient);
        SettledReads = new(cluster, OwnerClient, Reads);
        Transactions = new(cluster, replica, OwnerClient, keys, proposers, Dispatcher);
        Receipts = new(Transactions, Dispatcher, OwnerClient);
        Commands = new(cluster, Reads, Dispatcher);
        Lister = new(cluster, Reads.ReadListedAsync);
        Next = new(cluster, replica, Lister, Reads.ReadListedAsync);
        Histories = new(cluster, keys, OwnerClient, Reads, Lister.Scan, Clearing);
        Snapshots = new(cluster, replica);
        Messages = new(cluster);
        Gate = new(cluster);
    }

    public KeyOperations Keys { get; }

    public KeyMaintenance Maintenance { get; }

    public Clearing Clearing { get; }

    public KeyOwners Owners { get; }

    public OwnerClient OwnerClient { get; }

    public OwnerServer OwnerServer { get; }

    public ChangeDispatcher Dispatcher { get; }

    public KeyReads Reads { get; }

    public SettledReads SettledReads { get; }

    public Coordinator Transactions { get; }

    public Receipts Receipts { get; }

    public CommandStore Commands { get; }

    public KeyLister Lister { get; }

    public NextKeys Next { get; }

    public KeyHistories Histories { get; }

    public SnapshotReader Snapshots { get; }

    public PeerMessages Messages { get; }

    public ChangeGate Gate { get; }
}
