using System.Runtime.ExceptionServices;
using OrleansKv.Consensus;
using OrleansKv.Replication.Clocks;
using OrleansKv.Replication.Cluster;
using OrleansKv.Replication.Listing;
using OrleansKv.Replication.Peers;
using OrleansKv.Replication.Proposing;
using OrleansKv.Replication.Quorums;
using OrleansKv.Replication.Replicas;

namespace OrleansKv.Replication.Support;

/// <summary>The base services of node A over replicas that a test controls, without a host around them.</summary>
internal abstract class WiredNode
{
    public BaseServices Services { get; private set; } = null!;

    /// <summary>Receives the exceptions that a node reports, and survives. By default they are thrown.</summary>
    public Action<Exception> Report { get; set; } = ExceptionDispatchInfo.Throw;

    public NodeId Self => Services.Self;

    public INodeState Role => Services.Role;

    public ReplicaSet Replicas => Services.Replicas;

    public ITermSource Terms => Services.Terms;

    public OperationClock Clock => Services.Clock;

    public StoreTime StoreTime => Services.StoreTime;

    public OperationIdAllocator Ids => Services.Ids;

    public KeyProposer NewProposer(Key key, Replica? own = null) => Services.ProposerFactory.Create(key, own);

    public KeyLister NewLister(Func<Key, Task<ReadResult>> read) =>
        new(Replicas, Terms, Clock, Services.QuorumPages, read);

    public ProposerCache NewCache(Replica own, long capacity) => new(Replicas, key => NewProposer(key, own), capacity);

    protected void Wire(
        INodeState role, IReplicaLinks links, ITermSource terms, OperationClock clock, int seed, ParkedTerms parked) =>
        Services = new(
            role, links, terms, new(new(1), Guid.NewGuid()), clock, seed, parked, new(), (_, error) => Report(error));
}
