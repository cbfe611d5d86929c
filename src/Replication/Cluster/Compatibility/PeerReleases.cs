using OrleansKv.Consensus;
using OrleansKv.Replication.Peers;

namespace OrleansKv.Replication.Cluster;

/// <summary>The releases that the running peers have announced (rule R146).</summary>
/// <param name="Current">The nodes that run 0.7 or later.</param>
/// <param name="Previous">The nodes that run 0.6.</param>
/// <param name="Older">The nodes that run a release before 0.6.</param>
internal sealed record PeerReleases(NodeSet Current, NodeSet Previous, NodeSet Older)
{
    /// <param name="release">The feature levels that the peer has announced; null if it is down.</param>
    public PeerReleases With(NodeId peer, PeerRelease? release)
    {
        var one = NodeSet.Of(peer);
        var others = new PeerReleases(Current - one, Previous - one, Older - one);
        return release switch
        {
            null => others,
            { Oldest: >= FeatureLevel.Oldest } => others with { Current = Current | one },
            { Latest: >= FeatureLevel.Oldest } => others with { Previous = Previous | one },
            _ => others with { Older = Older | one },
        };
    }

    /// <summary>
    /// Whether nodes of 0.6 may form a majority with older ones. They keep an open stream even after they have entered
    /// level 5, so the older nodes would change entries that they do not understand.
    /// </summary>
    public bool LetOlderDecide(Quorum quorum) =>
        !(Older & quorum.Members).IsEmpty && !(Previous & quorum.Members).IsEmpty
        && quorum.Old.HasMajority(quorum.Members - Current);
}
