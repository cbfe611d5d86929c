using System.IO.Pipelines;
using OrleansKv.Consensus.Binary;

namespace OrleansKv.Replication.Peers;

/// <summary>The transport to one peer.</summary>
internal interface IPeerTransport : IDisposable
{
    /// <summary>Sends this node's handshake message, and returns the peer's.</summary>
    /// <exception cref="IOException">
    /// The peer does not answer, or is not a node. An HttpRequestException may be thrown instead.
    /// </exception>
    /// <exception cref="CodecException">The answer is not a hello, or is the hello of another node.</exception>
    /// <exception cref="OlderReleaseException">The peer runs a release before 2.0.</exception>
    Task<Hello> IntroduceAsync(Hello mine, CancellationToken cancellation);

    /// <summary>Opens a stream that carries the frames from <paramref name="sender"/>.</summary>
    Task<IPeerStream> OpenAsync(FrameSender sender, CancellationToken cancellation);
}

/// <summary>An open stream. Disposing it closes the connection.</summary>
internal interface IPeerStream : IAsyncDisposable
{
    /// <summary>The frames that the peer sends.</summary>
    PipeReader Input { get; }

    /// <summary>The highest feature level that the peer's release knows (rule R59).</summary>
    int Level { get; }
}

/// <summary>Thrown when a peer's release is too old for this node (rules R59 and R185).</summary>
internal sealed class OlderReleaseException()
    : IOException("it runs an older release, and counts as down until it is upgraded");
