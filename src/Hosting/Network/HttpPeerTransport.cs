using System.IO.Pipelines;
using System.Net;
using OrleansKv.Consensus;
using OrleansKv.Consensus.Binary;
using OrleansKv.Replication.Peers;

namespace OrleansKv.Hosting.Network;

/// <summary>Sends hellos over HTTP, and upgrades a connection to one long-lived stream.</summary>
internal sealed class HttpPeerTransport(NodeId node, string address, ClusterCertificates? certificates = null)
    : IPeerTransport
{
    private static readonly TimeSpan ConnectTimeout = TimeSpan.FromSeconds(1);

    /// <summary>Large enough for the frames of many replies in one read.</summary>
    private static readonly StreamPipeReaderOptions Buffers = new(bufferSize: 64 * 1024);

    private readonly HttpClient _http = PeerHttp.Client(node, address, certificates);

    public Task<Hello> IntroduceAsync(Hello mine, CancellationToken cancellation) =>
        _http.IntroduceAsync(mine, node, cancellation);

    public async Task<IPeerStream> OpenAsync(FrameSender sender, CancellationToken cancellation)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
#pragma warning disable RS0030 // a real socket: the simulation replaces this transport
        limit.CancelAfter(ConnectTimeout);
#pragma warning restore RS0030
        using var request = new HttpRequestMessage(HttpMethod.Get, PeerServer.StreamPath);
        request.Headers.Connection.Add("Upgrade");
        request.Headers.Upgrade.Add(new(PeerServer.Protocol));
        request.Headers.Add(PeerServer.LevelHeader, $"{FeatureLevel.Latest}");
        var response = await _http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead, limit.Token);
        try
        {
            if (response.StatusCode != HttpStatusCode.SwitchingProtocols)
                throw new HttpRequestException("The peer did not open a stream.", null, response.StatusCode);
            return new HttpStream(response, await response.Content.ReadAsStreamAsync(limit.Token), sender);
        }
        catch
        {
            response.Dispose();
            throw;
        }
    }

    public void Dispose() => _http.Dispose();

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

        public int Level => _response.Headers.TryGetValues(PeerServer.LevelHeader, out var levels)
            ? PeerServer.LevelIn(levels.First())
            : FeatureLevel.First;

        public bool TakesTraces => _response.Headers.Contains(PeerServer.TracesHeader);

        public bool TakesShareTerms => _response.Headers.Contains(PeerServer.ShareTermsHeader);

        public async ValueTask DisposeAsync()
        {
            await _ended.CancelAsync();
            _response.Dispose();
            await _sending;
            await Input.CompleteAsync(); // returns its buffers
            _ended.Dispose();
        }

        /// <summary>When sending fails, the connection is closed, so that reading ends too.</summary>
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

/// <summary>
/// The HTTP/1.1 client for the peer port of another node: no proxy, no redirects.
/// </summary>
internal static class PeerHttp
{
    private static readonly TimeSpan ConnectTimeout = TimeSpan.FromSeconds(1);

    /// <param name="certificates">Null: without TLS.</param>
    public static HttpClient Client(NodeId node, string address, ClusterCertificates? certificates)
    {
        var handler = new SocketsHttpHandler
        {
            ConnectTimeout = ConnectTimeout,
            UseProxy = false,
            AllowAutoRedirect = false,
        };
        if (certificates is not null) handler.SslOptions = NodeTls.ToPeer(node, certificates);
        return new(handler)
        {
            BaseAddress = new Uri($"{(certificates is null ? "http" : "https")}://{address}"),
            Timeout = Timeout.InfiniteTimeSpan,
        };
    }

    /// <summary>Exchanges hellos.</summary>
    /// <exception cref="HttpRequestException">The peer does not answer, or not as a node.</exception>
    /// <exception cref="CodecException">The answer is not a hello, or is the hello of another node.</exception>
    public static async Task<Hello> IntroduceAsync(
        this HttpClient http, Hello mine, NodeId expected, CancellationToken cancellation)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
#pragma warning disable RS0030 // a real socket: the simulation replaces its callers
        limit.CancelAfter(ConnectTimeout);
#pragma warning restore RS0030
        using var response = await http.PostAsync(
            PeerServer.HelloPath, new ByteArrayContent(mine.Encode()), limit.Token);
        response.EnsureSuccessStatusCode();
        var theirs = Hello.Decode(await response.Content.ReadAsByteArrayAsync(limit.Token));
        return theirs.Node == expected
            ? theirs
            : throw new CodecException($"{http.BaseAddress} is node {theirs.Node}, not {expected}.");
    }
}
