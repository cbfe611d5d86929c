using OrleansKv.Consensus;

namespace OrleansKv.Grains.Placement;

/// <summary>The nodes whose silos are active in this silo's view of the membership.</summary>
/// <param name="local">This silo. Other silos with this node's name are ignored, whatever the membership says.</param>
/// <param name="store">Identifies the silos of this store. Others are left out.</param>
/// <remarks>A silo has the name of its node.</remarks>
internal sealed class ActiveNodes(
    IClusterMembershipService membership, NodeId self, ILocalSiloDetails local, IStoreSilos store)
{
    private volatile Snapshot _latest =
        new(MembershipVersion.MinValue, 0, new Dictionary<NodeId, SiloAddress>(), default, local.SiloAddress);

    private sealed record Snapshot(
        MembershipVersion Version, int StoreVersion, IReadOnlyDictionary<NodeId, SiloAddress> Silos, NodeSet Nodes,
        SiloAddress Nearest);

    public NodeSet Nodes => Latest.Nodes;

    public IReadOnlyDictionary<NodeId, SiloAddress> Silos => Latest.Silos;

    /// <summary>
    /// The silo that should serve a call: this one or, while it is not active, another active silo of this store if
    /// there is one.
    /// </summary>
    public SiloAddress Nearest => Latest.Nearest;

    private Snapshot Latest
    {
        get
        {
            var (current, version, latest) = (membership.CurrentSnapshot, store.Version, _latest);
            if (latest.Version != current.Version || latest.StoreVersion != version)
                _latest = latest = Take(current, version);
            return latest;
        }
    }

    /// <summary>
    /// Maps each node to its active silo. A node that restarted may appear twice for a moment: the silo with the later
    /// generation is the live one.
    /// </summary>
    private Snapshot Take(ClusterMembershipSnapshot current, int version)
    {
        var silos = new Dictionary<NodeId, SiloAddress>();
        var isActive = false;
        foreach (var member in current.Members.Values)
        {
            if (member.Status != SiloStatus.Active || !NodeId.TryParse(member.Name, out var node)) continue;
            var isLocal = member.SiloAddress.Equals(local.SiloAddress);
            isActive |= isLocal;
            if (node == self ? !isLocal : !store.Contains(node, member.SiloAddress)) continue;
            if (!silos.TryGetValue(node, out var other) || other.Generation < member.SiloAddress.Generation)
                silos[node] = member.SiloAddress;
        }
        var nearest = isActive ? local.SiloAddress : silos.Values.FirstOrDefault() ?? local.SiloAddress;
        return new(current.Version, version, silos, NodeSet.Of(silos.Keys), nearest);
    }
}

/// <summary>
/// Identifies the silos that are nodes of this store. If another cluster shares the membership table, Orleans sees the
/// silos of both clusters, and so sees each node name twice.
/// </summary>
internal interface IStoreSilos
{
    /// <summary>Incremented whenever the results of <see cref="Contains"/> may have changed.</summary>
    int Version { get; }

    /// <summary>
    /// Whether the silo really is the given node of this store, and not another store's node with the same name.
    /// </summary>
    bool Contains(NodeId node, SiloAddress silo);
}
