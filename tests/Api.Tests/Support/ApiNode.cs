using System.Net;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace OrleansKv.Api.Tests.Support;

/// <summary>An <see cref="ApiServer"/>, and a client that checks its answers against OpenAPI.</summary>
internal sealed class ApiNode : IAsyncDisposable
{
    private readonly HttpClient _client = new();
    private ApiServer _server = null!;

    private ApiNode()
    {
    }

    public NodeLog Log { get; } = new();

    /// <summary>One for each request that has arrived so far.</summary>
    public SemaphoreSlim Begun { get; } = new(0);

    /// <summary>Has a place for every request that the node is done with, whatever became of it.</summary>
    public SemaphoreSlim Ended { get; } = new(0);

    public StoreEngine Engine => _server.App.Services.GetRequiredService<StoreEngine>();

    public Uri Address => new($"http://{_server.Address}");

    public static async Task<ApiNode> StartAsync(
        IKeyValueStore store, IClusterView view, TimeProvider clock, Action<LimitOptions>? configure = null,
        IWatchable? watches = null, AllowedHosts? hosts = null, IClusterControl? control = null,
        ISystemStore? system = null, IMetricsText? metrics = null, IHistoryStore? histories = null)
    {
        var node = new ApiNode();
        var limits = new LimitOptions();
        configure?.Invoke(limits);
        node._server = new(TestEngine.Over(store, clock, limits, watches, system, node.Log, histories))
        {
            View = view,
            Control = control ?? new ScriptedControl(),
            Hosts = hosts,
            Listen = KeyValueApi.MeterHeaders,
            Intercept = node.CountAsync,
            Configure = builder =>
            {
                // As in a node, where that category is off.
                builder.Logging.AddProvider(node.Log)
                    .AddFilter("Microsoft.AspNetCore.Hosting.Diagnostics", LogLevel.None);
                if (metrics is not null) builder.Services.AddSingleton(metrics);
            },
        };
        await node._server.StartAsync();
        return node;
    }

    /// <param name="target">Path and query, sent exactly as they are written.</param>
    public Task<ApiAnswer> SendAsync(
        string method,
        string target,
        HttpContent? content = null,
        params (string Name, string Value)[] headers) =>
        SendAsync(method, target, content, CancellationToken.None, headers);

    public async Task<ApiAnswer> SendAsync(
        string method,
        string target,
        HttpContent? content,
        CancellationToken cancellation,
        params (string Name, string Value)[] headers)
    {
        var exact = new UriCreationOptions { DangerousDisablePathAndQueryCanonicalization = true };
        var uri = new Uri(Address.GetLeftPart(UriPartial.Authority) + target, exact);
        using var request = new HttpRequestMessage(new(method), uri) { Content = content };
        foreach (var (name, value) in headers)
            if (!request.Headers.TryAddWithoutValidation(name, value))
                request.Content!.Headers.TryAddWithoutValidation(name, value);
        var message = await _client.SendAsync(request, cancellation);
        var body = await message.Content.ReadAsByteArrayAsync(cancellation);
        var answer = new ApiAnswer((int)message.StatusCode, message, body);
        Contract.Check(method, target, answer);
        return answer;
    }

    /// <summary>An answer whose body is still coming.</summary>
    public async Task<HttpResponseMessage> OpenAsync(
        string target, params (string Name, string Value)[] headers)
    {
        using var request = new HttpRequestMessage(HttpMethod.Get, new Uri(Address, target));
        foreach (var (name, value) in headers) request.Headers.TryAddWithoutValidation(name, value);
        return await _client.SendAsync(request, HttpCompletionOption.ResponseHeadersRead);
    }

    /// <summary>As after SIGTERM; it completes when every answer has ended.</summary>
    public Task StopAsync() => _server.App.StopAsync();

    /// <summary>Sends raw bytes on a new connection.</summary>
    public Task<ApiAnswer> RawAsync(string request) =>
        RawHttp.SendAsync(new(IPAddress.Loopback, Address.Port), request);

    public async ValueTask DisposeAsync()
    {
        _client.Dispose();
        await _server.DisposeAsync();
    }

    private async Task CountAsync(HttpContext context, Func<Task> next)
    {
        Begun.Release();
        try
        {
            await next();
        }
        finally
        {
            Ended.Release();
        }
    }
}
