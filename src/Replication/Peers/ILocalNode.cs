using OrleansKv.Storage;

namespace OrleansKv.Replication.Peers;

/// <summary>The view of this node that its peer server needs.</summary>
internal interface ILocalNode : ILocalIdentity
{
    /// <summary>The clear epoch of this node's replica. It never decreases.</summary>
    long ClearEpoch { get; }

    /// <summary>The backup from which this node's store was loaded; null if it began empty.</summary>
    StoreOrigin? Origin => null;

    /// <summary>Answers a request of a peer. Must not block: it is called by the reader of the stream.</summary>
    void Answer(PeerRequest request, Action<PeerReply> reply);

    /// <summary>
    /// Answers a consensus request. Implementations can use the receiver to avoid allocating a callback. Must not
    /// block.
    /// </summary>
    void Answer(PeerRequest.Protocol request, IReplyReceiver receiver) =>
        Answer(request, reply => receiver.Receive(Hello.Node, reply.ToReply()));
}
