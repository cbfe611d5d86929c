using System.Net.Sockets;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using OrleansKv.Consensus.Binary;
using OrleansKv.Hosting.Network;
using OrleansKv.Hosting.Options;

namespace OrleansKv.Hosting;

/// <summary>
/// Agrees with the other nodes on the revision floor of a restore before the first start (rule R179). Until it is
/// disposed, it answers them on the replica port, which the replica does not use yet.
/// </summary>
/// <remarks>
/// Safety does not depend on the agreement: the floor is part of the cluster id, so disks with different floors form no
/// cluster.
/// </remarks>
internal sealed class FloorAgreement(NodeOptions options, FloorOffer first) : IAsyncDisposable
{
    /// <summary>The connection limit of the temporary server, which only the other nodes use.</summary>
    private const int Connections = 200;

    private static readonly TimeSpan AnswerTimeout = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(200);

    private volatile FloorOffer _mine = first;
    private WebApplication? _app;

    /// <summary>Chooses the floor, given a node's own offer and those of its peers.</summary>
    /// <param name="theirs">The offer of each other node; null if it did not answer.</param>
    /// <returns>Null if more answers are needed.</returns>
    public static long? Choose(FloorOffer mine, IReadOnlyList<FloorOffer?> theirs)
    {
        // A floor of 0 is that of a folder which a release before 2.0 has loaded.
        FloorOffer[] offers =
            [mine, .. theirs.OfType<FloorOffer>().Where(offer => offer.Backup == mine.Backup && offer.Floor > 0)];

        // A node that restarts proposes a later time, so a floor that is in use goes first.
        if (offers.Where(offer => offer.State == FloorOffer.Stage.Fixed).MaxBy(offer => offer.Floor) is { } used)
            return used.Floor;

        // The median, so that one wrong clock cannot decide.
        return theirs.Contains(null) ? null : offers.Select(offer => offer.Floor).Order().ElementAt(offers.Length / 2);
    }

    /// <summary>Asks the other nodes until the floor is known.</summary>
    /// <param name="waiting">Called once if some nodes do not answer, with their names.</param>
    /// <returns>Null if a node already belongs to a cluster.</returns>
    /// <exception cref="Replication.Cluster.StartException">The node cannot listen on its replica port.</exception>
    public async Task<long?> RunAsync(Action<string> waiting, CancellationToken stop)
    {
        await ListenAsync(stop);
        NodeId[] peers = [.. options.Nodes.Keys.Where(node => node != options.Node)];
        for (var round = 0; ; round++)
        {
            var offers = await Task.WhenAll(peers.Select(node => AskAsync(node, stop)));
            if (offers.Any(offer => offer?.State == FloorOffer.Stage.Formed)) return null;
            if (Choose(_mine, offers) is { } floor)
            {
                _mine = _mine with { State = FloorOffer.Stage.Fixed, Floor = floor };
                return floor;
            }
            if (round == 0) waiting(string.Join(", ", peers.Where((_, i) => offers[i] is null)));
            await DelayAsync(stop);
        }
    }

    public async ValueTask DisposeAsync()
    {
        if (_app is not null) await _app.DisposeAsync();
    }

#pragma warning disable RS0030 // real sockets, before the node has a clock of its own
    /// <summary>Pauses between two rounds of questions.</summary>
    public static Task DelayAsync(CancellationToken stop) => Task.Delay(Pause, TimeProvider.System, stop);

    /// <returns>Null if the node is not running.</returns>
    private async Task<FloorOffer?> AskAsync(NodeId node, CancellationToken stop)
    {
        using var peer = new HttpPeerTransport(node, options.Nodes[node].Peer, options.Certificates);
        using var timeout = new CancellationTokenSource(AnswerTimeout, TimeProvider.System);
#pragma warning restore RS0030
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, stop);
        try
        {
            return await peer.AskFloorAsync(limit.Token);
        }
        catch (Exception e) when (e is HttpRequestException or SocketException or IOException
                                      or OperationCanceledException or CodecException)
        {
            stop.ThrowIfCancellationRequested();
            return null;
        }
    }

    private async Task ListenAsync(CancellationToken stop)
    {
        var builder = WebApplication.CreateEmptyBuilder(new());
        builder.Services.AddSingleton<IHostLifetime, NullLifetime>();
        builder.WebHost.UseKestrelCore().ConfigureKestrel(kestrel =>
        {
            kestrel.Limits.MaxConcurrentConnections = Connections;
            if (options.Certificates is { } certificates)
                kestrel.ConfigureEndpointDefaults(listen => listen.UseTlsForNodes(certificates, (_, _) => { }));
            options.Self.PeerListener.Listen(kestrel);
        });
        _app = builder.Build();
        _app.Run(AnswerAsync);
        try
        {
            await _app.StartAsync(stop);
        }
        catch (Exception e) when (e is IOException or SocketException)
        {
            throw options.Self.PeerListener.Unusable(e);
        }
    }

    private Task AnswerAsync(HttpContext context)
    {
        if (context.Request.Path == FloorOffer.Path) return _mine.SendAsync(context);
        context.Response.StatusCode = StatusCodes.Status503ServiceUnavailable;
        return Task.CompletedTask;
    }
}
