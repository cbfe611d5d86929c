using System.Diagnostics;
using System.Globalization;
using System.IO.Pipelines;
using System.Net;
using System.Net.Sockets;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using OrleansKv.Consensus;
using OrleansKv.Consensus.Binary;
using OrleansKv.Replication.Clocks;
using OrleansKv.Replication.Diagnostics;
using OrleansKv.Replication.Peers;
using OrleansKv.Storage;

namespace OrleansKv.Hosting.Network;

/// <summary>
/// The server for other nodes, on a port separate from that of the clients. It speaks HTTP/1.1; a request for a
/// stream upgrades its connection, which then carries only frames in both directions.
/// </summary>
internal sealed class PeerServer : IPeerServer
{
    public const string HelloPath = "/peer/hello";
    public const string StreamPath = "/peer/stream";

    /// <summary>The protocol name in the HTTP Upgrade header that opens a peer stream.</summary>
    public const string Protocol = "orleanskv-frames";

    /// <summary>
    /// The header in which both ends of a new stream state the highest feature level (protocol version) that they
    /// support, so that incompatible nodes do not connect (rule R59). The response to a hello has it too.
    /// </summary>
    public const string LevelHeader = "OrleansKv-Feature-Level";

    /// <summary>The size limit, in bytes, of a peer's handshake message, which usually has a few hundred.</summary>
    private const int LongestHello = 4096;

    /// <summary>The size limit of each connection's read buffer, in bytes.</summary>
    private const int UnreadBytes = 256 * 1024;

    private static readonly TimeSpan HeaderTimeout = TimeSpan.FromSeconds(5);

    /// <summary>
    /// How long a stream may go without a ping (it is half open), or without the peer reading, before it is aborted. It
    /// is three times the longest ping interval that a peer can be configured with.
    /// </summary>
    internal static readonly TimeSpan DeadAfter = TimeSpan.FromMilliseconds(3 * ReplicationTiming.MaxPing);

    /// <summary>The read buffer settings: large enough for the frames of many requests in one read.</summary>
    private static readonly StreamPipeReaderOptions Buffers = new(bufferSize: 64 * 1024);

    /// <summary>
    /// An activity source that nothing listens to. It replaces ASP.NET Core's, whose span for a stream would last for
    /// days and be the parent of everything on it.
    /// </summary>
    private static readonly ActivitySource Untraced = new("OrleansKv.Peers");

    /// <summary>The log category. It stays as it was released, because filters may name it.</summary>
    private const string LogCategory = "OrleansKv.Replication.Peers.PeerServer";

    private readonly ILocalNode _self;
    private readonly WebApplication _app;
    private readonly ILogger _log;
    private readonly ListenAddress _address;
    private readonly ConnectionLimit _connections =
        ConnectionLimit.Within(Limits.PeerConnections, OpenFiles.Current.Peers);
    private readonly PeerStreams _streams = new();
    private readonly ClusterCertificates? _certificates;
#pragma warning disable RS0030 // log lines of a real server: the simulation replaces it
    private readonly LogThrottle _refusals = new(TimeProvider.System);
#pragma warning restore RS0030

    /// <param name="certificates">
    /// The cluster's certificates. If null, there is no TLS, and every peer is trusted to be who it says.
    /// </param>
    public PeerServer(
        ListenAddress address, ILocalNode self, ILoggerFactory logs, ClusterCertificates? certificates = null)
    {
        _certificates = certificates;
        (_self, _address, _log) = (self, address, logs.CreateLogger(LogCategory));
        var builder = WebApplication.CreateEmptyBuilder(new());
        builder.Services.AddSingleton(logs);
        builder.Services.AddSingleton(Untraced);
        builder.Services.AddSingleton<IHostLifetime, NullLifetime>();
        builder.WebHost.UseKestrelCore().ConfigureKestrel(Configure);
        builder.WebHost.UseSockets(sockets =>
        {
            sockets.MaxReadBufferSize = UnreadBytes;
            sockets.UnsafePreferInlineScheduling = true; // processing a frame never blocks
            sockets.WaitForDataBeforeAllocatingBuffer = false; // it costs a system call for each frame
        });
        LimitedListeners.UseInKestrel(builder.Services, _connections);
        builder.Services.AddRoutingCore();
        _app = builder.Build();
        _app.Use(_connections.Before);
        _app.Use(RefuseBrowsersAsync);
        _app.Use(AnswerClientsAsync);
        _app.MapPost(HelloPath, HelloAsync);
        _app.MapGet(StreamPath, StreamAsync);
        _app.MapGet(FloorOffer.Path, context => FloorOffer.Of(self).SendAsync(context));
    }

    /// <param name="header">The value of <see cref="LevelHeader"/>; null if it is missing.</param>
    public static int LevelIn(string? header) =>
        int.TryParse(header, NumberStyles.None, CultureInfo.InvariantCulture, out var level)
            ? level
            : FeatureLevel.First;

    public async Task StartAsync()
    {
        try
        {
            await _app.StartAsync();
        }
        catch (Exception e) when (e is IOException or SocketException)
        {
            throw _address.Unusable(e);
        }
    }

    public ValueTask DisposeAsync() => _app.DisposeAsync();

    private void Configure(KestrelServerOptions kestrel)
    {
        kestrel.ConfigureEndpointDefaults(listen =>
        {
            listen.Protocols = HttpProtocols.Http1;
            listen.Use(ConnectionLimit.Release);
            if (_certificates is not null) listen.UseTlsForNodes(_certificates, Refused);
        });
        _address.Listen(kestrel);
        kestrel.Limits.MinResponseDataRate = null; // a peer that is paused for a while reads slowly
        kestrel.Limits.RequestHeadersTimeout = HeaderTimeout;
    }

    /// <summary>
    /// Refuses requests from browsers, because any web page can make one send a POST to any address. Browsers add
    /// Origin or Sec-Fetch headers; nodes do not.
    /// </summary>
    private static Task RefuseBrowsersAsync(HttpContext context, RequestDelegate next)
    {
        var headers = context.Request.Headers;
        if (headers.Origin.Count == 0
            && !headers.Keys.Any(name => name.StartsWith("Sec-Fetch-", StringComparison.OrdinalIgnoreCase)))
            return next(context);
        context.Response.StatusCode = StatusCodes.Status403Forbidden;
        context.Response.ContentType = "text/plain";
        return context.Response.WriteAsync("This port is for the other nodes, not for browsers.\n");
    }

    private static Task AnswerClientsAsync(HttpContext context, RequestDelegate next)
    {
        if (context.GetEndpoint() is not null) return next(context);
        (context.Response.StatusCode, context.Response.ContentType) = (StatusCodes.Status404NotFound, "text/plain");
        return context.Response.WriteAsync(ReplicaPort.Answer);
    }

    private async Task HelloAsync(HttpContext context)
    {
        context.Response.Headers[LevelHeader] = $"{FeatureLevel.Latest}";
        try
        {
            var body = await ReadHelloAsync(context);
            var theirs = Hello.Decode(body);
            if (Sender(context) is { } sender && sender != theirs.Node)
                throw new CodecException($"Node {sender} identifies itself as {theirs.Node}.");
            await _self.MeetAsync(theirs, isAnswer: false).WaitAsync(context.RequestAborted);
            await context.Response.Body.WriteAsync(_self.HelloTo(theirs.Node).Encode(), context.RequestAborted);
        }
        catch (CodecException e)
        {
            Refused(context, e);
            context.Response.StatusCode = StatusCodes.Status400BadRequest;
        }
        catch (Microsoft.AspNetCore.Http.BadHttpRequestException e)
        {
            context.Response.StatusCode = e.StatusCode;
        }
        catch (Exception e) when (e is IOException or OperationCanceledException)
        {
            context.Abort(); // the peer closed the connection, which is not an error here
        }
    }

    private static async Task<byte[]> ReadHelloAsync(HttpContext context)
    {
        var buffer = new byte[LongestHello + 1];
        var read = await context.Request.Body.ReadAtLeastAsync(
            buffer, buffer.Length, throwOnEndOfStream: false, context.RequestAborted);
        if (read > LongestHello) throw new CodecException("A hello is too long.");
        return buffer[..read];
    }

    private async Task StreamAsync(HttpContext context)
    {
        if (_self.Identity is not { } identity)
        {
            context.Response.StatusCode = StatusCodes.Status503ServiceUnavailable;
            return;
        }
        var upgrade = context.Features.Get<IHttpUpgradeFeature>();
        if (upgrade is not { IsUpgradableRequest: true } || context.Request.Headers.Upgrade != Protocol)
        {
            context.Response.StatusCode = StatusCodes.Status426UpgradeRequired;
            context.Response.Headers.Upgrade = Protocol;
            return;
        }
        if (LevelIn(context.Request.Headers[LevelHeader]) < Math.Max(_self.Level, FeatureLevel.Oldest))
        {
            context.Response.StatusCode = StatusCodes.Status409Conflict; // the link to that peer logs it
            return;
        }
        context.Response.Headers.Upgrade = Protocol;
        context.Response.Headers[LevelHeader] = $"{FeatureLevel.Latest}";
        await using var stream = await upgrade.UpgradeAsync();
        var session = new PeerSession(_self, identity, _log, _streams.Replies, Sender(context));
        _streams.Add(session, context.Abort);
        try
        {
            await ServeAsync(context, stream, session);
        }
        finally
        {
            _streams.Remove(session);
        }
        context.Abort(); // no orderly close: the peer does not wait for one
    }

    private async Task ServeAsync(HttpContext context, Stream stream, PeerSession session)
    {
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(context.RequestAborted);
        var watching = AbortWhenSilentAsync(session, context, ended.Token);
        var input = PipeReader.Create(stream, Buffers);
        try
        {
            await session.RunAsync(input, stream, ended.Token);
        }
        catch (CodecException e)
        {
            Refused(context, e);
        }
        await input.CompleteAsync();
        await ended.CancelAsync();
        await watching;
    }

    private static async Task AbortWhenSilentAsync(
        PeerSession session, HttpContext context, CancellationToken ended)
    {
#pragma warning disable RS0030 // a real socket: the simulation replaces this server
        using var turn = new PeriodicTimer(DeadAfter);
#pragma warning restore RS0030
        try
        {
            for (var (heard, writes) = (-1L, 0L); heard != session.Heard && !IsStuck(session, writes);)
            {
                (heard, writes) = (session.Heard, session.Writes);
                await turn.WaitForNextTickAsync(ended);
            }
            context.Abort();
        }
        catch (OperationCanceledException)
        {
            // The stream has ended.
        }
    }

    /// <summary>
    /// Whether a write that was in progress at the previous check is still unfinished. The write counter is odd during
    /// a write.
    /// </summary>
    private static bool IsStuck(PeerSession session, long writes) => writes % 2 == 1 && session.Writes == writes;

    /// <returns>
    /// The node whose certificate the connection has; null without TLS. If the certificate has expired since the
    /// handshake, the default id, which matches no node.
    /// </returns>
    private NodeId? Sender(HttpContext context) => _certificates is null
        ? null
        : _certificates.OwnerOf(context.Connection.ClientCertificate)?.Node ?? default(NodeId);

    private void Refused(HttpContext context, CodecException e) =>
        Refused(context.Connection.RemoteIpAddress, e.Message);

    private void Refused(IPAddress? address, string reason)
    {
        var remote = $"{address}";
        if (_refusals.IsDue($"{remote} {reason}")) Log.PeerRefused(_log, remote, reason);
    }
}
