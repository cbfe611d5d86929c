using Orleans.Runtime;
using OrleansKv.Consensus;

namespace OrleansKv.Grains.Placement;

/// <summary>
/// The nodes whose silos are active in this silo's view of the membership; a silo's name is its node's. A node that is
/// stopping, or whose disk hangs, owns no keys although its silo is active.
/// </summary>
/// <param name="self">The node of this silo.</param>
/// <param name="local">This silo: whatever the membership says, no other one is this node.</param>
/// <param name="store">Silos of other stores are left out.</param>
/// <param name="yielding">The nodes that must own no keys, as <see cref="Replication.ReplicaHost.Yielding"/>.</param>
public sealed class ActiveNodes(
    IClusterMembershipService membership, NodeId self, ILocalSiloDetails local, IStoreSilos store,
    Func<NodeSet> yielding)
{
    private volatile Snapshot _latest =
        new(MembershipVersion.MinValue, 0, default, new Dictionary<NodeId, SiloAddress>(), [], local.SiloAddress);

    private sealed record Snapshot(
        MembershipVersion Version, int StoreVersion, NodeSet Yielding, IReadOnlyDictionary<NodeId, SiloAddress> Silos,
        NodeId[] Nodes, SiloAddress Nearest);

    public IReadOnlyDictionary<NodeId, SiloAddress> Silos => Latest.Silos;

    /// <summary>This silo; while it is not active another one of this store, if there is one.</summary>
    public SiloAddress Nearest => Latest.Nearest;

    private Snapshot Latest
    {
        get
        {
            var (current, version, without) = (membership.CurrentSnapshot, store.Version, yielding());
            var latest = _latest;
            if (latest.Version != current.Version || latest.StoreVersion != version || latest.Yielding != without)
                _latest = latest = Take(current, version, without);
            return latest;
        }
    }

    /// <summary>The owner of a key; null while no silo is active.</summary>
    public NodeId? Owner(string key) => Rendezvous.Owner(key, Latest.Nodes);

    /// <summary>
    /// A node that restarted may appear twice for a moment: the silo with the later generation is the live one.
    /// </summary>
    private Snapshot Take(ClusterMembershipSnapshot current, int version, NodeSet without)
    {
        var silos = new Dictionary<NodeId, SiloAddress>();
        var isActive = false;
        foreach (var member in current.Members.Values)
        {
            if (member.Status != SiloStatus.Active || !NodeId.TryParse(member.Name, out var node)) continue;
            var isLocal = member.SiloAddress.Equals(local.SiloAddress);
            isActive |= isLocal;
            if (node == self ? !isLocal : !store.Contains(node, member.SiloAddress)) continue;
            if (without.Contains(node)) continue;
            if (!silos.TryGetValue(node, out var other) || other.Generation < member.SiloAddress.Generation)
                silos[node] = member.SiloAddress;
        }
        var nearest = isActive ? local.SiloAddress : silos.Values.FirstOrDefault() ?? local.SiloAddress;
        return new(current.Version, version, without, silos, [.. silos.Keys], nearest);
    }
}

/// <summary>
/// Which silos are nodes of this store. If another cluster uses the same membership table, Orleans sees the silos of
/// both, and each name twice.
/// </summary>
public interface IStoreSilos
{
    /// <summary>Incremented when <see cref="Contains"/> may return something else than before.</summary>
    int Version { get; }

    /// <summary>Whether the silo with the name of this node is that node of this store.</summary>
    bool Contains(NodeId node, SiloAddress silo);
}
