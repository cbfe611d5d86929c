using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;
using Microsoft.Extensions.DependencyInjection;
using OrleansKv.Api.Backups;
using OrleansKv.Api.Batches;
using OrleansKv.Api.Console;
using OrleansKv.Api.Docs;
using OrleansKv.Api.History;
using OrleansKv.Api.Keys;
using OrleansKv.Api.Listing;
using OrleansKv.Api.Queues;
using OrleansKv.Api.Security;
using OrleansKv.Api.Watching;

namespace OrleansKv.Api;

/// <summary>Registers and maps the store's HTTP API. The contract for clients is docs/http.md.</summary>
internal static class KeyValueApi
{
    /// <summary>
    /// Adds the services of the endpoints. The host registers <see cref="StoreEngine"/>, <see cref="IClusterView"/> and
    /// <see cref="IClusterControl"/>.
    /// </summary>
    /// <param name="hosts">The allowed host names; null for localhost and IP addresses only.</param>
    public static IServiceCollection AddKeyValueApi(this IServiceCollection services, AllowedHosts? hosts = null)
    {
        services.AddSingleton(provider => provider.GetRequiredService<StoreEngine>().Options);
        services.AddSingleton(provider => provider.GetRequiredService<StoreEngine>().Time);
        services.AddOptions<KestrelServerOptions>().Configure<LimitOptions>(ServerLimits.Apply);
        services.Configure<SocketTransportOptions>(sockets => sockets.Backlog = ServerLimits.WaitingConnections);
        services.AddSingleton(hosts ?? new([], []));
        services.AddSingleton<Router>();
        services.AddSingleton<Routes>();
        services.AddSingleton<Gate>();
        services.AddSingleton<Commands>();
        services.AddSingleton<TokenEndpoint>();
        services.AddSingleton<KeyEndpoint>();
        services.AddSingleton<ReadEndpoint>();
        services.AddSingleton<WriteEndpoint>();
        services.AddSingleton<ListEndpoint>();
        services.AddSingleton<FolderEndpoint>();
        services.AddSingleton<HistoryEndpoint>();
        services.AddSingleton<PolicyEndpoint>();
        services.AddSingleton<PushEndpoint>();
        services.AddSingleton<TakeEndpoint>();
        services.AddSingleton<ClaimEndpoint>();
        services.AddSingleton<JobEndpoint>();
        services.AddSingleton<QueueEndpoint>();
        services.AddSingleton<BatchEndpoint>();
        services.AddSingleton<TransactionEndpoint>();
        services.AddSingleton<BackupEndpoint>();
        services.AddSingleton<RestoreEndpoint>();
        services.AddSingleton<DocsEndpoint>();
        services.AddSingleton<WatchMemory>();
        services.AddSingleton<StatusRelay>();
        services.AddSingleton<ConsoleEndpoint>();
        services.AddSingleton<WatchEndpoint>();
        services.AddSingleton<NodeEndpoint>();
        services.AddSingleton<MetricsEndpoint>();
        return services;
    }

    /// <summary>Charges the headers that a listener receives to the node's memory. Add TLS before this.</summary>
    public static void MeterHeaders(this ListenOptions listen) => listen.Use(next =>
        RequestHeads.Meter(next, listen.ApplicationServices.GetRequiredService<StoreEngine>()));

    /// <summary>
    /// Answers every request that matches no other endpoint of the app. Requests are dispatched by their raw target:
    /// routing would use a path that the server has already decoded and stripped of dot segments.
    /// </summary>
    public static void MapKeyValueApi(this WebApplication app)
    {
        var router = app.Services.GetRequiredService<Router>();
        app.Use(next => context => context.GetEndpoint() is null ? router.AnswerAsync(context) : next(context));
    }

    /// <summary>
    /// Serves requests while the node's store is not open yet: the liveness check succeeds, and everything else gets a
    /// 503.
    /// </summary>
    /// <param name="state">
    /// Returns the startup progress. It is shown without authentication, because the tokens are in the unopened store.
    /// </param>
    public static void MapNotReady(this IApplicationBuilder app, Func<(string Text, string Code, int Percent)> state) =>
        app.Run(async context =>
        {
            Router.HideKey(context);
            var (text, code, percent) = state();
            if (context.Request is { Path.Value: "/" + NodeEndpoint.Live, Method: "GET" or "HEAD" })
                await NodeEndpoint.HealthyAsync(context, "live");
            else await ResultMap.NotReady(text, code, percent).WriteAsync(context);
        });
}

/// <summary>The limits enforced by the server, before a request reaches the endpoints.</summary>
internal static class ServerLimits
{
    /// <summary>
    /// The listen backlog. The operating system drops connections beyond it, which delays their clients by seconds.
    /// </summary>
    public const int WaitingConnections = 4096;

    private static readonly TimeSpan Grace = TimeSpan.FromSeconds(5);

    public static void Apply(KestrelServerOptions kestrel, LimitOptions given)
    {
        var limits = kestrel.Limits;
        kestrel.AddServerHeader = false;
        limits.MaxRequestHeadersTotalSize = given.MaxHeaderBytes;
        limits.MaxRequestLineSize = ApiLimits.RequestLineBytes;
        limits.RequestHeadersTimeout = TimeSpan.FromSeconds(given.HeaderSeconds);
        limits.MinRequestBodyDataRate = new(given.MinBytesPerSecond, Grace);
        limits.MinResponseDataRate = new(given.MinBytesPerSecond, Grace);
        // Endpoints bound what they read. A body above this limit is cut off, without a 413.
        limits.MaxRequestBodySize = Math.Max(limits.MaxRequestBodySize ?? 0, 2L * given.MaxBatchBytes);
    }
}
