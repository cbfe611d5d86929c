namespace OrleansKv.Replication.Peers;

/// <summary>How this node identifies itself to its peers, and decides whose messages to trust.</summary>
internal interface ILocalIdentity
{
    /// <summary>The identity of frames in this node's configuration; null while it has none.</summary>
    FrameIdentity? Identity { get; }

    /// <summary>The feature level of this node's disk (rule R59).</summary>
    int Level { get; }

    /// <summary>Whether this node neither votes nor serves until other nodes are upgraded (rule R146).</summary>
    bool AwaitsUpgrade => false;

    /// <summary>This node's current handshake message, without what it has seen of the receiver's disk.</summary>
    Hello Hello { get; }

    /// <summary>The stamp for an outgoing frame: the id of this boot and the last synced change number.</summary>
    FrameStamp Stamp { get; }

    /// <summary>This node's current handshake message for a peer, with what it has seen of that peer's disk.</summary>
    Hello HelloTo(NodeId peer);

    /// <summary>Processes the handshake message of a peer.</summary>
    /// <param name="isAnswer">Whether this is the peer's response to a hello from this process.</param>
    /// <returns>Completes when the peer's boot is on disk, so that its frames may be accepted (rule R38).</returns>
    /// <exception cref="IOException">The peer's boot could not be stored.</exception>
    Task MeetAsync(Hello theirs, bool isAnswer);

    /// <summary>
    /// The identity of frames to and from this peer; null while the two are not in the same cluster, or while the
    /// answers of the peer must not be counted.
    /// </summary>
    FrameIdentity? IdentityFor(NodeId peer);

    /// <summary>Whether the configuration has a voter with this name, regardless of its disk.</summary>
    bool IsOfCluster(NodeId node) => true;

    /// <summary>Records the last synced change number that the sender of a frame reports.</summary>
    /// <returns>The sender; null if the stamp is not from the newest boot that is known here.</returns>
    NodeId? Saw(FrameStamp stamp);
}
