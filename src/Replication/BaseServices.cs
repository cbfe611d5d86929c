using OrleansKv.Consensus;
using OrleansKv.Replication.Clocks;
using OrleansKv.Replication.Cluster;
using OrleansKv.Replication.Diagnostics;
using OrleansKv.Replication.Keys;
using OrleansKv.Replication.Listing;
using OrleansKv.Replication.Peers;
using OrleansKv.Replication.Policies;
using OrleansKv.Replication.Proposing;
using OrleansKv.Replication.Quorums;
using OrleansKv.Replication.Reads;
using OrleansKv.Replication.Retries;

namespace OrleansKv.Replication;

/// <summary>
/// Creates and connects the services on which operations and background jobs build: clocks, quorums, proposers, and the
/// caches of the policies and the retry log. Only the wiring in this folder sees this class. Every other class takes
/// the few services that it uses.
/// </summary>
internal sealed class BaseServices
{
    /// <param name="seed">The seed for random back-offs.</param>
    /// <param name="report">Reports an exception after which a loop continues with its next item.</param>
    public BaseServices(
        INodeState role, IReplicaLinks links, ITermSource terms, OperationIdAllocator ids, OperationClock clock,
        int seed, ParkedTerms parked, DroppedIds droppedIds, Action<string, Exception> report)
    {
        Role = role;
        Terms = terms;
        Ids = ids;
        Clock = clock;
        Seeds = new(seed);
        DroppedIds = droppedIds;
        Report = report;
        Replicas = new(links, terms, role, clock);
        Refusals = new(role, Replicas);
        OwnShare = new(terms, clock);

        Pauses = new(clock.Time);
        StoreTime = new(clock.Time, Replicas);
        Steps = new(StoreTime, clock.Timing);
        Agreement = new(StoreTime, Steps, clock.Timing);
        ClockWait = new(StoreTime, Agreement, clock, () => Replicas.LacksMajority);
        RetryDates = new(StoreTime, Steps, Agreement, ClockWait, Pauses, clock.Timing);

        QuorumReader = new(Role, Replicas, Terms, Clock, Rounds);
        QuorumPages = new(Replicas, Clock, StoreTime);
        Locks = new(Replicas, Clock, Ids, QuorumReader, Executions, ProposeOnceAsync);
        Proposals = new(role, Refusals, Pauses, Waiting);
        ProposerFactory = new(Replicas, clock, Proposals, Locks, Rounds, OwnShare, parked, Seeds, RetryDates, report);

        PolicyCopy = new(Replicas, clock.Time);
        PolicyReader = new(Role, Replicas, Clock, QuorumReader, ProposerFactory, PolicyCopy);

        RetryLog = new(terms, clock, StoreTime, Steps);
        RetryLogRounds = new(Terms, Clock, RetryLog, NewRetryLogUpdate);
        EarlierAttempts = new(Replicas, Clock, DroppedIds);
        EarlierCommits = new(Refusals, RetryDates, RetryLogRounds, DroppedIds, EarlierAttempts);
    }

    public NodeId Self => Replicas.Self;

    public INodeState Role { get; }

    public ReplicaSet Replicas { get; }

    public ITermSource Terms { get; }

    public OperationClock Clock { get; }

    public StoreTime StoreTime { get; }

    public ClockWait ClockWait { get; }

    public ClockSteps Steps { get; }

    public ClockAgreement Agreement { get; }

    public PauseDetector Pauses { get; }

    public Refusals Refusals { get; }

    public OperationIdAllocator Ids { get; }

    public Seeds Seeds { get; }

    public QuorumReader QuorumReader { get; }

    public ProposalGate Proposals { get; }

    public ProposerFactory ProposerFactory { get; }

    public LockResolver Locks { get; }

    public PolicyCopy PolicyCopy { get; }

    public PolicyReader PolicyReader { get; }

    public RetryDates RetryDates { get; }

    public RetryLogCopy RetryLog { get; }

    public RetryLogRounds RetryLogRounds { get; }

    public DroppedIds DroppedIds { get; }

    public EarlierAttempts EarlierAttempts { get; }

    public EarlierCommits EarlierCommits { get; }

    public QuorumPage QuorumPages { get; }

    public Action<string, Exception> Report { get; }

    public OwnShare OwnShare { get; }

    public OpenExecutions Executions { get; } = new();

    public RoundCounts Rounds { get; } = new();

    /// <summary>Bounds the operations that wait at this node's proposers.</summary>
    public WaitingOperations Waiting { get; } = new(mostBytes: (long)(Limits.WaitingBytes * MemoryLimit.Share));

    /// <summary>Bounds the large values that clients' reads hold while they wait for a majority.</summary>
    public WaitingOperations LargeReads { get; } = new(mostBytes: (long)(Limits.WaitingBytes * MemoryLimit.Share / 2));

    /// <summary>Creates the operations on single keys that run through the given proposers.</summary>
    public KeyOperations NewKeyOperations(IProposer proposer) =>
        new(
            Clock, StoreTime, ClockWait, Agreement, Refusals, Ids, QuorumReader, Locks, PolicyReader, proposer,
            NewRetryGuard(proposer));

    public RetryGuard NewRetryGuard(IProposer proposer) =>
        new(Refusals, QuorumReader, RetryDates, RetryLog, RetryLogRounds, EarlierAttempts, proposer);

    private RetryLogUpdate NewRetryLogUpdate(RetryLogCopy.Need need) => new(
        Replicas, Clock, StoreTime, ClockWait, Agreement, Refusals, Ids, QuorumReader, ProposerFactory, RetryLog, need);

    private Task<Proposed> ProposeOnceAsync(Key key, KeyCommand? command, Deadline deadline) =>
        ProposerFactory.ProposeOnceAsync(key, command, deadline);
}
