using System.Collections.Immutable;
using OrleansKv.Consensus;
using OrleansKv.Replication.Clocks;
using OrleansKv.Replication.Peers;

namespace OrleansKv.Replication.Quorums;

/// <summary>The links to the voters of one quorum, selected from the links to all nodes in the cluster file.</summary>
internal sealed class VoterLinks
{
    private readonly ImmutableArray<IReplicaLink> _listed;

    /// <param name="listed">The link to the replica of this process comes first.</param>
    public VoterLinks(Quorum quorum, ImmutableArray<IReplicaLink> listed)
    {
        Quorum = quorum;
        _listed = listed;
        Links = [listed[0], .. (quorum.Members - NodeSet.Of(listed[0].Node)).ToArray().Select(LinkTo)];
        Clocks = [.. quorum.Old.Names.ToArray().Select(LinkTo)];
    }

    public Quorum Quorum { get; }

    /// <inheritdoc cref="ReplicaSet.Links"/>
    public ImmutableArray<IReplicaLink> Links { get; }

    /// <summary>
    /// The clocks whose median is the store's time. During a change of voters, these are the old voters' (rule R46).
    /// </summary>
    public ImmutableArray<IVoterClock> Clocks { get; }

    public bool IsFor(Quorum quorum, ImmutableArray<IReplicaLink> listed) =>
        ReferenceEquals(quorum, Quorum) && listed == _listed;

    private IReplicaLink LinkTo(NodeId node) => _listed.FirstOrDefault(link => link.Node == node) ?? new Unlisted(node);

    /// <summary>A voter that the cluster file has no address for.</summary>
    private sealed class Unlisted(NodeId node) : IReplicaLink
    {
        public NodeId Node => node;

        public bool IsReachable => false;

        public ClockReading? Clock => ClockReading.Unknown;

        public void Send(PeerRequest request, Action<PeerReply> reply) =>
            reply(new PeerReply.Unreachable($"The address of {node} is not known.") { WasSent = false });
    }
}
