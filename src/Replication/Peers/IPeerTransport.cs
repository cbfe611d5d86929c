using System.IO.Pipelines;
using OrleansKv.Consensus;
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
    Task<Hello> IntroduceAsync(Hello mine, CancellationToken cancellation);

    /// <summary>Opens a stream that carries the frames from <paramref name="sender"/>.</summary>
    Task<IPeerStream> OpenAsync(FrameSender sender, CancellationToken cancellation);
}

/// <summary>An open stream. Disposing it closes the connection.</summary>
internal interface IPeerStream : IAsyncDisposable
{
    /// <summary>The frames that the peer sends.</summary>
    PipeReader Input { get; }

    PeerRelease Release { get; }
}

/// <summary>The feature levels that a node's release announces when a stream opens (rules R59 and R146).</summary>
/// <param name="Oldest">The lowest level at which it votes. Releases up to 0.6 vote at every level.</param>
/// <param name="Latest">The highest level that it knows.</param>
internal sealed record PeerRelease(int Oldest, int Latest)
{
    public static readonly PeerRelease This = new(FeatureLevel.Oldest, FeatureLevel.Latest);

    /// <summary>
    /// Whether this node, with its disk at the given feature level, may exchange requests with the peer's release.
    /// </summary>
    public bool Suits(int level) => Latest >= Math.Max(level, FeatureLevel.Oldest);
}
