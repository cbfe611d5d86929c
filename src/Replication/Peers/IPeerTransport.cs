using System.IO.Pipelines;
using OrleansKv.Consensus;
using OrleansKv.Consensus.Binary;

namespace OrleansKv.Replication.Peers;

/// <summary>The transport to one peer.</summary>
internal interface IPeerTransport : IDisposable
{
    /// <summary>Exchanges hellos.</summary>
    /// <exception cref="IOException">
    /// The peer does not answer, or not as a node; or an HttpRequestException.
    /// </exception>
    /// <exception cref="CodecException">The answer is not a hello, or is the hello of another node.</exception>
    Task<Hello> IntroduceAsync(Hello mine, CancellationToken cancellation);

    /// <summary>Opens a stream, which sends the frames of the sender.</summary>
    Task<IPeerStream> OpenAsync(FrameSender sender, CancellationToken cancellation);
}

/// <summary>An open stream. Disposing it closes the connection.</summary>
internal interface IPeerStream : IAsyncDisposable
{
    /// <summary>The frames that the peer sends.</summary>
    PipeReader Input { get; }

    /// <summary>The highest feature level that the program of the peer knows (rule R59).</summary>
    int Level => FeatureLevel.First;

    /// <summary>The peer understands requests that belong to a trace.</summary>
    bool TakesTraces => false;

    /// <summary>The peer understands share terms (rule R56).</summary>
    bool TakesShareTerms => false;
}

/// <summary>The server that peers connect to.</summary>
internal interface IPeerServer : IAsyncDisposable
{
    /// <summary>Fails if the port is in use, or the address does not belong to this machine.</summary>
    Task StartAsync();
}

/// <summary>This node, as its links and its peer server use it.</summary>
internal interface ILocalNode
{
    /// <summary>The identity of frames in this node's configuration; null while it has none.</summary>
    FrameIdentity? Identity { get; }

    /// <summary>The feature level of this node (rule R59).</summary>
    int Level { get; }

    /// <summary>The current hello of this node, without what it has seen of the receiver.</summary>
    Hello Hello { get; }

    /// <summary>The stamp of a frame that is sent now.</summary>
    FrameStamp Stamp { get; }

    /// <summary>The current hello to a peer, with what this node has seen of the disk of the peer.</summary>
    Hello HelloTo(NodeId peer);

    /// <summary>Processes the hello of a peer.</summary>
    /// <param name="isAnswer">The peer answered a hello of this process.</param>
    /// <returns>Completes when the start of the peer is on disk, so that its frames may be accepted (R38).</returns>
    /// <exception cref="IOException">The start could not be stored.</exception>
    Task MeetAsync(Hello theirs, bool isAnswer);

    /// <summary>
    /// The identity of frames to and from this peer; null while the two are not in the same cluster, or while the
    /// answers of the peer must not be counted.
    /// </summary>
    FrameIdentity? IdentityFor(NodeId peer);

    /// <summary>Notes how much the sender of a frame has on stable storage.</summary>
    /// <returns>The sender; null if its start is not the newest one that is known here.</returns>
    NodeId? Saw(FrameStamp stamp);

    /// <summary>Answers a request of a peer. Must not block: it is called by the reader of the stream.</summary>
    void Answer(PeerRequest request, Action<PeerReply> reply);
}
