using System.Collections.Concurrent;
using OrleansKv.Consensus;
using OrleansKv.Replication.Cluster;
using OrleansKv.Replication.Keys;
using OrleansKv.Replication.Peers;
using OrleansKv.Replication.Proposing;
using OrleansKv.Replication.Replicas;
using OrleansKv.Storage;

namespace OrleansKv.Replication.Support;

/// <summary>
/// Three replicas in memory, and the group of the first one; any link can be cut.
/// </summary>
internal sealed class ThreeReplicas : WiredNode, ITermSource, INodeState, IDisposable
{
    private readonly TermAllocator _terms = new(new(1), () => 1);
    private readonly Link[] _links;

    public ThreeReplicas()
    {
        _links = [.. Enumerable.Range(1, 3).Select(n => new Link(new((byte)n)))];
        Wire(this, new FixedLinks([.. _links]), this, new(Time, new(Grace: Grace)), seed: 1, new());
        var proposers = new LocalProposers(Clock, NewCache(OwnReplica, Limits.IdleProposerBytes));
        Store = Services.NewKeyOperations(proposers);
        Maintenance = new(
            Replicas, Clock, StoreTime, Services.ClockWait, Services.Refusals, Ids, Services.ProposerFactory,
            Services.Locks, Services.PolicyReader, Store, proposers);
    }

    public const int Grace = 10_000;

    public ShiftedTime Time { get; } = new();

    public KeyOperations Store { get; }

    public KeyMaintenance Maintenance { get; }

    public Replica OwnReplica => _links[0].Replica;

    public IAcceptorStore Own => _links[0].Replica.Store;

    public bool HasVote => true;

    public bool IsOutside => false;

    public bool IsSwitching => false;

    public long Epoch => Own.State.Epoch;

    public long ConfigurationEpoch => 0;

    public Quorum Quorum { get; } = Quorum.Of(NodeSet.First(3), 0);

    public Ballot NewTerm() => _terms.NewTerm();

    public void Observe(Ballot ballot) => _terms.Observe(ballot);

    public void Cut(int replica) => _links[replica].IsReachable = false;

    public void Mend(int replica)
    {
        var link = _links[replica];
        (link.IsReachable, var delayed, link.Delayed) = (true, link.Delayed, null);
        foreach (var send in delayed ?? []) send();
    }

    /// <summary>Requests to the replica wait until it is mended.</summary>
    public void Delay(int replica) => _links[replica].Delayed = new();

    public Task<Reply> HandleAsync(int replica, Request request) =>
        _links[replica].Replica.HandleCopyAsync(request, ConfigurationEpoch);

    public Register? Row(int replica, Key key) => _links[replica].Replica.Store.Read(key);

    public Task<Outcome> SetAsync(Key key) => Change(key, OrleansKv.Change.Set(
        Ids.Next(), new(new byte[] { 1 }, Value.Binary)));

    public Task<Outcome> DeleteAsync(Key key) => Change(key, OrleansKv.Change.Delete(Ids.Next()));

    /// <summary>Waits until all replicas that are not cut hold what was chosen last.</summary>
    public async Task ConvergeAsync(Key key)
    {
        Assert.True(await Maintenance.RepairAsync(key));
        var deadline = Environment.TickCount64 + Poll.Patience.TotalMilliseconds;
        var reached = _links.Where(l => l.IsReachable).ToArray();
        while (reached.Select(l => l.Replica.Store.Read(key)?.Accepted).Distinct().Count() > 1)
        {
            Assert.True(Environment.TickCount64 < deadline, "The replicas do not converge.");
            await Task.Yield();
        }
    }

    public void Dispose()
    {
        foreach (var link in _links) link.Replica.Dispose();
    }

    private Task<Outcome> Change(Key key, Change change) =>
        Store.ChangeAsync(key, change, Clock.Deadline);

    private sealed class Link(NodeId node) : IReplicaLink
    {
        public PolicyReport? Policies => new(Stored: 0);

        public Replica Replica { get; } = new(new MemoryStore(node, Guid.NewGuid()), e => throw e);

        public NodeId Node => node;

        public bool IsReachable { get; set; } = true;

        public ConcurrentQueue<Action>? Delayed { get; set; }

        public void Send(PeerRequest request, Action<PeerReply> reply)
        {
            if (Delayed is { } delayed) delayed.Enqueue(() => Send(request, reply));
            else if (IsReachable) ReplicaRequestHandler.Answer(Replica, request, reply);
            else reply(new PeerReply.Unreachable("cut"));
        }
    }
}
