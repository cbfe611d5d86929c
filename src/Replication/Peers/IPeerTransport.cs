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
