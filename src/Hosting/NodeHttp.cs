using System.Net.Sockets;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using OrleansKv.Api;
using OrleansKv.Engine;
using OrleansKv.Hosting.Network;
using OrleansKv.Hosting.Options;
using OrleansKv.Replication;
using OrleansKv.Replication.Cluster;
using OrleansKv.Storage;

namespace OrleansKv.Hosting;

/// <summary>The server for the clients of a node: its port, its limits, TLS, and the API over the engine.</summary>
internal sealed class NodeHttp : IAsyncDisposable
{
    /// <summary>
    /// The number of connections that watches must leave for other requests, up to half of all connections.
    /// </summary>
    private const int ConnectionsForCalls = 2048;

    /// <summary>
    /// The most milliseconds that a stop waits for the last operations, as with the default timing. Service managers
    /// kill a node after a fixed time, so a slow download must not use up a longer one.
    /// </summary>
    private const int LongestLastOperation = 3500;

    /// <summary>How long batches and restores may still start operations when the node stops.</summary>
    private static readonly TimeSpan BatchGrace = TimeSpan.FromSeconds(2);

    /// <summary>How long clients have to close their connections when the node stops.</summary>
    private static readonly TimeSpan DrainTimeout = TimeSpan.FromSeconds(1);

    private readonly NodeOptions _options;
    private readonly ConnectionLimit _open;
    private readonly Connections _connections;
    private readonly Admission _admission;
    private readonly TimeProvider _time;
    private WebApplication? _app;
    private bool _isServing;

    public NodeHttp(
        NodeOptions options, ReplicaHost replica, StoreEngine engine, AllowedHosts hosts, ILoggerFactory logs,
        ILogger log)
    {
        (_options, _time, _connections) = (options, engine.Time, new(engine.Time));
        _admission = engine.Admission;
        var (limits, clients) = (engine.Options, OpenFiles.Current.Clients);
        var watchers = WatchersWithin(clients);
        // The default is generous. While all watches fit, falling short of it only closes idle connections sooner.
        var defaults = new LimitOptions();
        var isEnough = limits.MaxConnections == defaults.MaxConnections
            && watchers >= Math.Max(limits.MaxWatchers, defaults.MaxWatchers);
        if (clients < limits.MaxConnections && !isEnough)
            Log.FewFiles(log, options.Node, OpenFiles.Current.Limit, clients, limits.MaxConnections);
        var connections = limits.MaxConnections;
        if (options.Certificates is not null && TlsConnections.Limit(limits, MemoryLimit.HeapBytes) is { } fewer)
            (connections, watchers) = (fewer, Math.Min(watchers, WatchersWithin(fewer)));
        _open = ConnectionLimit.Within(connections, clients);
        replica.Watches.MaxWatchers = Math.Min(limits.MaxWatchers, watchers);
        Builder.Services.AddSingleton(logs).AddSingleton<IHostLifetime, NullLifetime>();
        Builder.Services.AddSingleton(engine).AddKeyValueApi(hosts);
        if (options.Certificates is not null) Builder.Services.AddSingleton(options.Certificates);
        Builder.WebHost.UseKestrelCore().ConfigureKestrel(kestrel =>
        {
            kestrel.ConfigureEndpointDefaults(listen =>
            {
                listen.Use(ConnectionLimit.Release).Use(_connections.Count);
                if (options.Certificates is { } certificates) listen.UseTlsForClients(certificates);
            });
            options.Self.HttpListener.Listen(kestrel, KeyValueApi.MeterHeaders);
        });
        SocketBuffers.Use(Builder.Services, Math.Min(connections, clients));
        LimitedListeners.UseInKestrel(Builder.Services, _open);
    }

    /// <summary>The builder, to which a host may add services and listeners before <see cref="Build"/>.</summary>
    public WebApplicationBuilder Builder { get; } = WebApplication.CreateEmptyBuilder(new());

    /// <summary>The server's services, available after <see cref="Build"/>.</summary>
    public IServiceProvider Services => _app!.Services;

    public void Build(ReplicaView view)
    {
        Builder.Services.AddSingleton<IClusterView>(view).AddSingleton<IClusterControl>(view);
        _app = Builder.Build();
        _app.Use(_open.Before);
        _app.Use(_connections.Before);
        _app.MapKeyValueApi();
    }

    /// <exception cref="StartException">The server cannot listen on its address.</exception>
    public async Task StartAsync(CancellationToken stop)
    {
        try
        {
            await _app!.StartAsync(stop);
            _isServing = true;
        }
        catch (Exception e) when (e is IOException or SocketException)
        {
            throw _options.Self.HttpListener.Unusable(e);
        }
    }

    /// <summary>
    /// Stops the server gracefully: first drains the clients' connections, while it still serves requests. Requests
    /// that remain are aborted only when their last operations have had all their time.
    /// </summary>
    public async Task StopAsync()
    {
        if (!_isServing) return;
        _isServing = false;
        await _connections.DrainAsync(DrainTimeout);
        using var cutOff = _time.CreateTimer(
            _ => _admission.IsStopping = true, null, BatchGrace, Timeout.InfiniteTimeSpan);

        // A transaction may spend one more round on its outcome.
        var lastOperation = Math.Min(_options.Timing.Operation + _options.Timing.Round, LongestLastOperation);
        using var limit = new CancellationTokenSource(BatchGrace + TimeSpan.FromMilliseconds(lastOperation), _time);
        await _app!.StopAsync(limit.Token);
    }

    public async ValueTask DisposeAsync()
    {
        await StopAsync();
        if (_app is not null) await _app.DisposeAsync();
    }

    private static int WatchersWithin(int connections) => connections - Math.Min(connections / 2, ConnectionsForCalls);
}
