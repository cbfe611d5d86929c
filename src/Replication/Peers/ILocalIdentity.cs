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
    /// <param name="isAnswer">The peer answered a hello of this process.</param>
    /// <returns>Completes when the start of the peer is on disk, so that its frames may be accepted (R38).</returns>
    /// <exception cref="IOException">The start could not be stored.</exception>
    Task MeetAsync(Hello theirs, bool isAnswer);

    /// <summary>
    /// The identity of frames to and from this peer; null while the two are not in the same cluster, or while the
    /// answers of the peer must not be counted.
    /// </summary>
    FrameIdentity? IdentityFor(NodeId peer);

    /// <summary>Whether the configuration has a voter of this name, with whichever disk.</summary>
    bool IsOfCluster(NodeId node) => true;

    /// <summary>
    /// Records the feature levels that a peer announced for a stream, even a refused one. Null means that the peer is
    /// down.
    /// </summary>
    void NoteProgram(NodeId peer, PeerProgram? program)
    {
    }

    /// <summary>Notes how much the sender of a frame has on stable storage.</summary>
    /// <returns>The sender; null if its start is not the newest one that is known here.</returns>
    NodeId? Saw(FrameStamp stamp);
}
