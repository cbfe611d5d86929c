using System.Net.Sockets;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using OrleansKv.Api;
using OrleansKv.Api.Security;
using OrleansKv.Hosting.Network;
using OrleansKv.Hosting.Options;
using OrleansKv.Replication;
using OrleansKv.Replication.Cluster;
using OrleansKv.Replication.Operations;
using OrleansKv.Storage;

namespace OrleansKv.Hosting;

/// <summary>The server for the clients of a node: its port, its limits, TLS, and the API over the replica.</summary>
internal sealed class NodeHttp
{
    /// <summary>How long requests in progress may take when the node stops; an operation takes at most 2.5 s.</summary>
    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(3);

    /// <summary>How long clients have to leave their connections when the node stops.</summary>
    private static readonly TimeSpan DrainTimeout = TimeSpan.FromSeconds(1);

    private readonly NodeOptions _options;
    private readonly ConnectionLimit _open;
    private readonly Connections _connections;
    private readonly TimeProvider _time;
    private readonly int _watchers;
    private WebApplication? _app;

    /// <summary>Called before the disk is opened, so that a node that cannot listen does not modify the disk.</summary>
    /// <exception cref="StartException">The address is in use, or does not belong to this machine.</exception>
    public NodeHttp(
        NodeOptions options, ApiOptions limits, AllowedHosts hosts, ILoggerFactory logs, ILogger log, TimeProvider time)
    {
        (_options, _time, _connections) = (options, time, new(time));
        var clients = OpenFiles.Current.Clients;
        if (clients < limits.MaxConnections)
            Log.FewFiles(log, options.Node, OpenFiles.Current.Limit, clients, limits.MaxConnections);
        (_open, _watchers) =
            (ConnectionLimit.Within(limits.MaxConnections, clients), Math.Min(limits.MaxWatchers, clients / 2));
        Builder.Services.AddSingleton(logs);
        Builder.Services.AddSingleton<IHostLifetime, NullLifetime>();
        Builder.Services.AddKeyValueApi(limits, hosts);
        Builder.WebHost.UseKestrelCore().ConfigureKestrel(kestrel =>
        {
            kestrel.ConfigureEndpointDefaults(listen =>
            {
                listen.Use(ConnectionLimit.Release).Use(_connections.Count);
                if (options.Certificates is { } certificates) listen.UseTlsForClients(certificates);
            });
            options.Self.HttpListener.Listen(kestrel);
        });
        LimitedListeners.UseInKestrel(Builder.Services, _open);
        options.Self.HttpListener.EnsureFree();
    }

    /// <summary>For what a host adds before <see cref="Build"/>.</summary>
    public WebApplicationBuilder Builder { get; } = WebApplication.CreateEmptyBuilder(new());

    public RequestCount Requests { get; } = new();

    /// <summary>Runs in the background, so it logs its own failures.</summary>
    public static async Task CreateFirstTokenAsync(
        string token, ISystemStore store, ILogger log, TimeProvider time, CancellationToken stop)
    {
        try
        {
            if (await FirstToken.CreateAsync(store, token, time, stop)) Log.FirstTokenCreated(log, FirstToken.Name);
        }
        catch (Exception e)
        {
            Log.FirstTokenFailed(log, e, FirstToken.Name, e.Message);
        }
    }

    /// <returns>The server, which the caller disposes before the replica.</returns>
    public WebApplication Build(ReplicaHost host, ReplicaView view)
    {
        host.Watches.MaxWatchers = _watchers;
        var services = Builder.Services;
        services.AddSingleton<IKeyValueStore>(host.Store).AddSingleton<IWatchable>(host.Watches).AddSingleton(host.Ids);
        services.AddSingleton<IClusterView>(view).AddSingleton<IClusterControl>(view);
        services.AddSingleton<TimeProvider>(host.Cluster.StoreTime);
        if (_options.Certificates is { } certificates) // then tokens are checked
            services.AddSingleton(certificates).AddSingleton<ISystemStore>(new SystemStore(host.SystemKeys));
        _app = Builder.Build();
        _app.Use(_open.Before);
        _app.Use(Requests.Before);
        _app.Use(_connections.Before);
        _app.MapKeyValueApi();
        return _app;
    }

    /// <exception cref="StartException">It cannot listen.</exception>
    public async Task StartAsync(CancellationToken stop)
    {
        try
        {
            await _app!.StartAsync(stop);
        }
        catch (Exception e) when (e is IOException or SocketException)
        {
            throw _options.Self.HttpListener.Unusable(e);
        }
    }

    /// <summary>First the clients leave, while the node still serves.</summary>
    public async Task StopAsync()
    {
        await _connections.DrainAsync(DrainTimeout);
        using var limit = new CancellationTokenSource(RequestTimeout, _time);
        await _app!.StopAsync(limit.Token);
    }
}

/// <summary>The system keys of the replicas, for the tokens of the API.</summary>
internal sealed class SystemStore(SystemKeys keys) : ISystemStore
{
    public Task<ReadResult> GetAsync(string name, CancellationToken cancellationToken) =>
        keys.GetAsync(name, cancellationToken);

    public Task<WriteResult> CompareAndSetAsync(
        string name, Value value, long? revision, CancellationToken cancellationToken) =>
        keys.CompareAndSetAsync(name, value, revision, cancellationToken);
}
