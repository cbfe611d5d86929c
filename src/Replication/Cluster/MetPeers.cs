using OrleansKv.Consensus;
using OrleansKv.Replication.Peers;
using OrleansKv.Storage;

namespace OrleansKv.Replication.Cluster;

/// <summary>
/// The last handshake message of each peer, and whether the peer's disk can be trusted to vote (rules R36 to R38).
/// </summary>
/// <remarks>Not thread-safe: <see cref="Voters"/> calls it under its lock.</remarks>
internal sealed class MetPeers(SeenDisks seen)
{
    private readonly Dictionary<NodeId, Hello> _hellos = [];

    public IEnumerable<Hello> Hellos => _hellos.Values;

    public void Add(Hello hello) => _hellos[hello.Node] = hello;

    /// <summary>The peer's last known boot. If two of its disks are known, prefers the one in its last hello.</summary>
    public PeerStart? SeenOf(NodeId peer) => seen.Of(peer, _hellos.GetValueOrDefault(peer)?.DiskId) ?? seen.Of(peer);

    /// <summary>Describes the evidence that the sender's disk has lost synced data; null if there is none.</summary>
    public string? Contradiction(Hello hello) => seen.Contradiction(hello.Node, hello.DiskId, hello.Starts);

    /// <summary>The peers that are voters in the given configuration or a later one, and have stored it.</summary>
    public NodeSet HoldersOf(ClusterConfiguration configuration) => Holders(configuration, Hellos);

    /// <summary>
    /// Whether a majority of a configuration's voters is known to have stored it or a later one (rule R174).
    /// </summary>
    /// <param name="own">This node's own handshake message.</param>
    public bool IsConfirmed(ClusterConfiguration configuration, Hello own)
    {
        // A later configuration was chosen by a majority that had stored this one (rule R72).
        var next = configuration with { ConfigurationEpoch = configuration.ConfigurationEpoch + 1 };
        return configuration.ToQuorum().IsMet(Holders(configuration, Hellos.Append(own)))
            || !Holders(next, Hellos.Append(own)).IsEmpty;
    }

    /// <summary>
    /// The peer's last handshake message, if its disk is not marked as lost and this node has recorded its current
    /// boot; otherwise null.
    /// </summary>
    public Hello? TrustedHello(NodeId peer) =>
        _hellos.GetValueOrDefault(peer) is { IsLost: false } hello && seen.IsKnown(peer, hello.DiskId, hello.Starts)
            ? hello
            : null;

    /// <summary>The peer's disk id; null if it is unknown, or is not the one in the configuration.</summary>
    public Guid? VotingDisk(NodeId peer, ClusterConfiguration? configuration) =>
        TrustedHello(peer)?.DiskId is { } disk && configuration?.Find(peer)?.DiskId == disk ? disk : null;

    /// <summary>Whether the peer has sent a hello, and its disk is known to have no vote.</summary>
    public bool IsRefused(NodeId peer, ClusterConfiguration? configuration) =>
        _hellos.TryGetValue(peer, out var hello)
        && (hello.IsLost || configuration?.HasMember(peer, hello.DiskId) == false || Contradiction(hello) is not null);

    private NodeSet Holders(ClusterConfiguration configuration, IEnumerable<Hello> hellos) => NodeSet.Of(hellos
        .Where(hello => hello.Configuration is { } theirs && theirs.ClusterId == configuration.ClusterId
            && theirs.ConfigurationEpoch >= configuration.ConfigurationEpoch
            && theirs.HasMember(hello.Node, hello.DiskId) && Contradiction(hello) is null)
        .Select(hello => hello.Node));
}
