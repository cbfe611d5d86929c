using System.Runtime.ExceptionServices;
using OrleansKv.Consensus;
using OrleansKv.Replication.Clocks;
using OrleansKv.Replication.Cluster;
using OrleansKv.Replication.Diagnostics;
using OrleansKv.Replication.Peers;

namespace OrleansKv.Replication.Operations.Context;

/// <summary>The services and state that all operations of a node share, such as its clocks and replica links.</summary>
public sealed record ClusterContext
{
    /// <param name="seed">The seed for random back-offs.</param>
    public ClusterContext(
        INodeState node, IReplicaLinks links, ITermSource terms, OperationIdAllocator ids, ReplicationTiming timing,
        TimeProvider time, int seed, ParkedTerms parked, DroppedIds droppedIds)
    {
        Self = links.WithOwn[0].Node;
        Node = node;
        Terms = terms;
        Ids = ids;
        Timing = timing;
        Time = time;
        Seeds = new(seed);
        Parked = parked;
        Pauses = new(time);
        Clock = new(time, timing);
        DroppedIds = droppedIds;
        Replicas = new(links, terms, node, Clock);
        StoreTime = new(time, Replicas);
        Steps = new(StoreTime, timing);
        Agreement = new(StoreTime, Steps, timing);
        Refusals = new(Self, node, Replicas);
        Policies = new(Replicas, time);
        RetryLog = new(terms, Clock, StoreTime, Steps, Pauses, timing);
        ProposerClock = new(RetryLog, Agreement);
    }

    public NodeId Self { get; }

    public INodeState Node { get; }

    /// <summary>
    /// Reports an exception after which a loop continues with its next item. A node uses
    /// <see cref="LoopRunner.Report"/>; the default rethrows.
    /// </summary>
    internal Action<string, Exception> ReportFailure { get; init; } = (_, error) => ExceptionDispatchInfo.Throw(error);

    public ReplicaSet Replicas { get; private init; }

    public ITermSource Terms { get; private init; }

    public Refusals Refusals { get; private init; }

    public OperationIdAllocator Ids { get; }

    public Seeds Seeds { get; }

    public ReplicationTiming Timing { get; }

    /// <summary>The clocks and timers of this machine.</summary>
    public TimeProvider Time { get; }

    public OperationClock Clock { get; }

    public StoreTime StoreTime { get; }

    public PauseDetector Pauses { get; }

    public ParkedTerms Parked { get; }

    /// <summary>
    /// The operation ids that no longer fit into the entries of busy keys, kept for a while to recognize retries.
    /// </summary>
    public DroppedIds DroppedIds { get; }

    /// <summary>
    /// The term that this node has prepared for all keys that hash to it, which saves a prepare per key; null until it
    /// has one.
    /// </summary>
    public ShareTerm? Share
    {
        get => Volatile.Read(ref field);
        internal set => Volatile.Write(ref field, value);
    }

    public WaitingOperations Waiting { get; } = new(mostBytes: (long)(Limits.WaitingBytes * MemoryLimit.Share));

    /// <summary>Bounds the large values that clients' reads hold while they wait for a majority.</summary>
    internal WaitingOperations LargeReads { get; } =
        new(mostBytes: (long)(Limits.WaitingBytes * MemoryLimit.Share / 2));

    public RoundCounts Rounds { get; } = new();

    internal ClockSteps Steps { get; }

    internal ClockAgreement Agreement { get; }

    internal ProposerClock ProposerClock { get; }

    internal PolicyCopy Policies { get; }

    internal OpenExecutions Transactions { get; } = new();

    /// <summary>
    /// This node's cache of the retry log, which also computes when a retry's first attempt was sent. The log itself,
    /// an immutable <see cref="OrleansKv.Consensus.RetryLog"/>, is in <see cref="RetryLogCopy.Current"/>.
    /// </summary>
    internal RetryLogCopy RetryLog { get; }

    /// <summary>Derives a context whose rounds use another quorum or other links.</summary>
    internal ClusterContext With(IReplicaLinks links, ITermSource terms, INodeState node)
    {
        var replicas = new ReplicaSet(links, terms, node, Clock);
        return this with { Terms = terms, Replicas = replicas, Refusals = new(Self, node, replicas) };
    }
}
