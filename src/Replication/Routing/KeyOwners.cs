using OrleansKv.Consensus;
using OrleansKv.Replication.Cluster;
using OrleansKv.Replication.Peers;
using OrleansKv.Replication.Proposing;
using OrleansKv.Replication.Quorums;

namespace OrleansKv.Replication.Routing;

/// <summary>
/// Determines which node owns a key (rule R110). The answer routes changes, locks and gets, places the key's grain, and
/// goes into the status for client routing. Nodes may briefly disagree, which costs speed but never safety.
/// </summary>
internal sealed class KeyOwners
{
    private readonly INodeState _role;
    private readonly ReplicaSet _replicas;
    private readonly PeerLinks _links;
    private readonly IAvailability _own;
    private readonly LocalProposers _local;

    internal KeyOwners(INodeState role, ReplicaSet replicas, PeerLinks links, IAvailability own, LocalProposers local)
    {
        _role = role;
        _replicas = replicas;
        _links = links;
        _own = own;
        _local = local;
    }

    /// <summary>
    /// The nodes that may own keys: the voters that are not <see cref="Yielding"/>, slow or cut off (rule R157), and
    /// whose silos are active. If none has an active silo, that condition is dropped, since silos need the store for
    /// their membership table.
    /// </summary>
    public NodeSet Eligible
    {
        get
        {
            var members = _replicas.Quorum.Members;
            var silos = ActiveSilos;
            var voters = members - Yielding;
            if (voters - _replicas.Unfit is { IsEmpty: false } fit) voters = fit;
            // All embedded nodes are stopping. They keep their keys, so that their grains' last writes need no prepare.
            if (voters.IsEmpty && silos.IsEmpty) return members;
            return (voters & silos) is { IsEmpty: false } withSilos ? withSilos : voters;
        }
    }

    /// <summary>
    /// The nodes that must not own keys at present: non-voters, and nodes that are being filled, are stopping, or have
    /// a hung disk.
    /// </summary>
    public NodeSet Yielding
    {
        get
        {
            // Added nodes get their keys only when the reconfiguration ends, so that keys move only once.
            var voters = _replicas.Quorum.Old.Counted;
            var self = NodeSet.Of(_replicas.Self);
            var all = _own.IsYielding || _own.IsFilling ? self : self - voters;
            foreach (var link in _links.All)
                if (link.IsYielding || !voters.Contains(link.Node))
                    all = all.With(link.Node);
            return all;
        }
    }

    /// <summary>
    /// The nodes whose silos are active according to Orleans' membership. While this node's silo is down, a peer's view
    /// is used.
    /// </summary>
    internal NodeSet ActiveSilos
    {
        get
        {
            if (_local.Grains is { } grains) return grains.ActiveSilos;
            foreach (var link in _links.All)
                if (link is { Status.ActiveSilos: { IsEmpty: false } silos, IsVoting: true })
                    return silos;
            return default;
        }
    }

    /// <summary>
    /// Picks the key's owner by rendezvous hashing over the eligible nodes that this node can reach. If there are none,
    /// this node acts as the owner.
    /// </summary>
    /// <param name="failed">Peers to skip, because a request to them has already failed.</param>
    public NodeId OwnerOf(Key key, NodeSet failed = default)
    {
        Span<NodeId> reached = stackalloc NodeId[NodeId.Last];
        var count = 0;
        var eligible = Eligible;
        if (_role.HasVote && eligible.Contains(_replicas.Self)) reached[count++] = _replicas.Self;
        foreach (var link in _links.All)
            if ((eligible - failed).Contains(link.Node) && link.IsVoting)
                reached[count++] = link.Node;
        return Rendezvous.Owner(key.Text, reached[..count]) ?? _replicas.Self;
    }
}

/// <summary>Why this node, although it votes, may have to leave its keys to others.</summary>
internal interface IAvailability
{
    /// <summary>Whether the node is stopping, or its disk hangs.</summary>
    bool IsYielding { get; }

    /// <summary>Whether the node's disk is new, and has not caught up yet.</summary>
    bool IsFilling { get; }
}
