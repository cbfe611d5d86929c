using System.IO.Pipelines;
using System.Net;
using OrleansKv.Consensus;
using OrleansKv.Consensus.Binary;
using OrleansKv.Replication.Peers;

namespace OrleansKv.Hosting.Network;

/// <summary>
/// The transport to one peer. It exchanges handshake messages (hellos) over HTTP, and upgrades a connection to one
/// long-lived stream.
/// </summary>
/// <remarks>One stream needs no multiplexing, and HTTP/2 costs 6% of the put throughput on two cores.</remarks>
internal sealed class HttpPeerTransport(NodeId node, string address, ClusterCertificates? certificates = null)
    : IPeerTransport
{
    /// <summary>
    /// The longest wait for a TCP connection. It is short, because a new attempt finds a healed network sooner than a
    /// retransmission does.
    /// </summary>
    private static readonly TimeSpan ConnectTimeout = TimeSpan.FromSeconds(1);

    /// <summary>
    /// Opens the TCP connections to peers. It gives up on a slow DNS lookup early, so that the log names DNS as the
    /// cause; a later attempt gets the lookup's answer.
    /// </summary>
    private static readonly Dialer Dialer = new(ConnectTimeout) { MaxLookup = TimeSpan.FromSeconds(2) };

    /// <summary>A read buffer that is large enough for the frames of many replies in one read.</summary>
    private static readonly StreamPipeReaderOptions Buffers = new(bufferSize: 64 * 1024);

    private readonly HttpClient _http = NewClient(node, address, certificates);

    public async Task<Hello> IntroduceAsync(Hello mine, CancellationToken cancellation)
    {
        using var response = await _http.PostAsync(
            PeerServer.HelloPath, new ByteArrayContent(mine.Encode()), cancellation);
        if (IsFromOlderRelease(response)) throw new OlderReleaseException();
        response.EnsureSuccessStatusCode();
        var theirs = Hello.Decode(await response.Content.ReadAsByteArrayAsync(cancellation));
        return theirs.Node == node
            ? theirs
            : throw new CodecException($"{_http.BaseAddress} is node {theirs.Node}, not {node}.");
    }

    /// <summary>Asks the peer at which revision floor it restores a backup before its first start.</summary>
    public async Task<FloorOffer> AskFloorAsync(CancellationToken cancellation) =>
        FloorOffer.Decode(await _http.GetByteArrayAsync(FloorOffer.Path, cancellation));

    public async Task<IPeerStream> OpenAsync(FrameSender sender, CancellationToken cancellation)
    {
        using var request = new HttpRequestMessage(HttpMethod.Get, PeerServer.StreamPath);
        request.Headers.Connection.Add("Upgrade");
        request.Headers.Upgrade.Add(new(PeerServer.Protocol));
        request.Headers.Add(PeerServer.LevelHeader, $"{FeatureLevel.Latest}");
        var response = await _http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead, cancellation);
        try
        {
            if (response.StatusCode != HttpStatusCode.SwitchingProtocols)
                throw new HttpRequestException("The peer did not open a stream.", null, response.StatusCode);
            return new HttpStream(response, await response.Content.ReadAsStreamAsync(cancellation), sender);
        }
        catch
        {
            response.Dispose();
            throw;
        }
    }

    public void Dispose() => _http.Dispose();

    /// <summary>
    /// Whether a response is how releases before 2.0 reject the version of a hello: an empty 400 that states no feature
    /// level.
    /// </summary>
    private static bool IsFromOlderRelease(HttpResponseMessage response) =>
        response is { StatusCode: HttpStatusCode.BadRequest, Content.Headers.ContentLength: 0 }
        && !response.Headers.Contains(PeerServer.LevelHeader);

    /// <summary>
    /// Creates the HTTP client for a peer. Once connected, it allows as much time for the handshake as the server does.
    /// If overloaded nodes gave up sooner, they would waste their processors on handshakes that never complete.
    /// </summary>
    private static HttpClient NewClient(NodeId node, string address, ClusterCertificates? certificates)
    {
        var handler = new SocketsHttpHandler
        {
            ConnectCallback = Dialer.OpenAsync,
            ConnectTimeout = NodeTls.HandshakeTimeout,
            UseProxy = false,
            AllowAutoRedirect = false,
        };
        if (certificates is not null)
            handler.ConnectCallback = async (to, cancellation) => await TlsConnection.SecureAsync(
                await Dialer.OpenAsync(to, cancellation), to, NodeTls.ToPeer(node, certificates), cancellation);
        return new(handler)
        {
            BaseAddress = new Uri($"{(certificates is null ? "http" : "https")}://{address}"),
            Timeout = NodeTls.HandshakeTimeout, // for a stream, only until it is open
        };
    }

    private sealed class HttpStream : IPeerStream
    {
        private readonly CancellationTokenSource _ended = new();
        private readonly HttpResponseMessage _response;
        private readonly Task _sending;

        public HttpStream(HttpResponseMessage response, Stream connection, FrameSender sender)
        {
            (_response, Input) = (response, PipeReader.Create(connection, Buffers));
            _sending = SendAsync(connection, sender);
        }

        public PipeReader Input { get; }

        public int Level => PeerServer.LevelIn(
            _response.Headers.TryGetValues(PeerServer.LevelHeader, out var values) ? values.First() : null);

        public async ValueTask DisposeAsync()
        {
            await _ended.CancelAsync();
            _response.Dispose();
            await _sending;
            await Input.CompleteAsync(); // returns its buffers
            _ended.Dispose();
        }

        /// <summary>
        /// Sends frames until the stream ends. When sending fails, the connection is closed, so that reading ends too.
        /// </summary>
        private async Task SendAsync(Stream connection, FrameSender sender)
        {
            try
            {
                await sender.RunAsync(connection, _ended.Token);
            }
            catch (Exception e) when (
                e is IOException or OperationCanceledException or ObjectDisposedException)
            {
                _response.Dispose();
            }
        }
    }
}
