using OrleansKv.Replication.CatchUp;
using OrleansKv.Replication.Deletion;
using OrleansKv.Replication.Histories;
using OrleansKv.Replication.Keys;
using OrleansKv.Replication.Listing;
using OrleansKv.Replication.Peers;
using OrleansKv.Replication.Proposing;
using OrleansKv.Replication.Replicas;
using OrleansKv.Replication.Restores;
using OrleansKv.Replication.Retries;
using OrleansKv.Replication.Routing;
using OrleansKv.Replication.Snapshots;
using OrleansKv.Replication.Transactions;

namespace OrleansKv.Replication;

/// <summary>Creates and connects the components that serve a node's reads, writes, listings and transactions.</summary>
internal sealed class NodeOperations
{
    private readonly BaseServices _services;
    private readonly Replica _replica;

    public NodeOperations(
        BaseServices services, Replica replica, PeerLinks links, LocalProposers proposers, KeyOperations keys,
        KeyMaintenance maintenance, KeyOwners owners, CatchUpService catchUp)
    {
        _services = services;
        _replica = replica;
        Keys = keys;
        Maintenance = maintenance;
        Owners = owners;
        Gate = new(
            services.Role, services.Replicas, services.Terms, services.Clock, services.Pauses, services.Refusals);
        Retries = services.NewRetryGuard(proposers);

        var bulk = new BulkChanges(keys, services.OwnShare, new(
            services.Replicas, services.Clock, services.Proposals, services.Waiting, services.OwnShare, proposers.Cache,
            replica, services.RetryDates, services.Rounds));
        OwnerClient = new(
            services.Role, services.Replicas, services.Clock, services.Refusals, services.OwnShare, owners, keys, bulk,
            links, new(replica), replica.Rows);
        OwnerServer = new(services.Self, services.Clock, services.StoreTime, services.Refusals, keys, bulk);
        Dispatcher = new(
            services.Role, services.Replicas, services.Terms, services.Clock, services.StoreTime, services.RetryDates,
            services.EarlierAttempts, owners, OwnerClient, Retries);
        Reads = new(
            services.Replicas, services.Clock, services.QuorumReader, services.LargeReads, services.Rounds, owners,
            proposers, keys, OwnerClient);
        SettledReads = new(services.Locks, OwnerClient, Reads);

        var instant = new InstantRead(
            services.Replicas, services.Clock, services.StoreTime, services.Refusals, services.QuorumReader,
            services.Locks, services.EarlierCommits, services.LargeReads, replica, OwnerClient, keys);
        var size = new TransactionSizeCheck(
            services.Clock, services.StoreTime, services.Refusals, services.QuorumReader, services.Locks, replica,
            OwnerClient);
        var slots = new SlotPool(
            services.Replicas, services.Clock, services.Ids, services.Locks, OwnerClient, proposers);
        Transactions = new(
            services.Replicas, services.Clock, services.ClockWait, services.Refusals, services.PolicyReader, replica,
            instant, size, slots, Retries, Dispatcher.Route, NewExecution);
        Receipts = new(Transactions.RunAsync, Dispatcher.Route, (key, end) => OwnerClient.StepAsync(key, null, end));
        Commands = new(services.Clock, services.Ids, Reads.GetAsync, Dispatcher.Route);

        Clearing = new(
            services.Replicas, services.Clock, services.Refusals, services.Ids, proposers);
        Lister = NewLister(Reads.ReadListedAsync);
        Next = new(
            services.Replicas, services.Clock, services.QuorumPages, services.Report, replica, Lister,
            Reads.ReadListedAsync);
        Histories = new(
            services.Replicas, services.Clock, services.StoreTime, services.Locks, services.PolicyCopy,
            services.PolicyReader, services.RetryLogRounds, keys, OwnerClient, Reads, Lister.Scan, Clearing,
            NewPolicyEdit);
        Snapshots = new(services.Refusals, services.Replicas, services.Clock, services.Seeds, replica);
        Alignment = new(services.Clock, replica, catchUp, Snapshots.Chain);
        SharedCuts = new(services.Replicas, services.Clock, services.Seeds, replica, Alignment, services.Report);
        SnapshotLister = new(services.Replicas, services.Clock, Snapshots, SharedCuts, Lister);
        Messages = new(services.Replicas);
        SystemKeys = new(
            services.Clock, services.Pauses, services.Ids, replica, keys,
            NewLister(key => keys.GetAsync(key, services.Clock.Deadline)));
    }

    public RetryGuard Retries { get; }

    public SystemKeys SystemKeys { get; }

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

    public ReplicaAlignment Alignment { get; }

    public SharedCuts SharedCuts { get; }

    public SnapshotLister SnapshotLister { get; }

    public PeerMessages Messages { get; }

    public ChangeGate Gate { get; }

    public RevisionSurvey NewRevisionSurvey() => new(_services.Role, _services.Replicas, _services.Clock, _replica);

    public FloorRaise NewFloorRaise(long floor, string prefix) => new(
        _services.Role, _services.Replicas, _services.Terms, _services.Clock, _services.StoreTime,
        _services.ProposerFactory, Keys, floor, prefix);

    private KeyLister NewLister(Func<Key, Task<ReadResult>> read) =>
        new(_services.Replicas, _services.Terms, _services.Clock, _services.QuorumPages, read);

    private GroupExecution NewExecution(SlotLease slot, TransactionGroup group, PolicyTable policies) =>
        new(
            _services.Replicas, _services.Clock, _services.StoreTime, _services.Agreement, _services.Refusals,
            _services.EarlierCommits, _services.Executions, OwnerClient, Transactions.Slots, slot, group, policies);

    private PolicyEdits NewPolicyEdit(IHistoryStore histories, Func<long, Task<Outcome?>>? claim)
    {
        var hidden = new HiddenRevisions(_services.Clock, _services.StoreTime, _services.PolicyReader, Keys, histories);
        return new(
            _services.Replicas, _services.Terms, _services.Clock, _services.ClockWait, _services.Pauses,
            _services.Refusals, _services.Ids, _services.PolicyCopy, _services.PolicyReader, Keys, hidden, claim);
    }
}
