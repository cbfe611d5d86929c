using System.Collections.Concurrent;
using System.Net;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using OrleansKv.Api;

namespace OrleansKv.Client.Tests.Support;

/// <summary>The API in a real server on a free port, with faults that the test chooses.</summary>
internal sealed class KvNode : IAsyncDisposable
{
    private readonly WebApplication _app;

    private KvNode(WebApplication app, FixedView view) => (_app, View) = (app, view);

    /// <summary>At first its status names no address, so clients learn nothing.</summary>
    public FixedView View { get; }

    public string Address => new Uri(_app.Urls.First()).Authority;

    /// <summary>What arrived, oldest first: method, target and idempotency key.</summary>
    public ConcurrentQueue<(string Method, string Target, string Id)> Requests { get; } = new();

    /// <summary>Replaces the API; it may call it.</summary>
    public Func<HttpContext, Func<Task>, Task> Fault { get; set; } = (_, next) => next();

    /// <summary>Whether requests for the status bypass the faults and the record of requests.</summary>
    public bool ExemptsStatus { get; set; }

    public static async Task<KvNode> StartAsync(
        IKeyValueStore store, TimeProvider clock, Action<ListenOptions>? listen = null)
    {
        var builder = WebApplication.CreateSlimBuilder();
        builder.WebHost.ConfigureKestrel(
            kestrel => kestrel.Listen(IPAddress.Loopback, FreePorts.Next(), listen ?? (_ => { })));
        var view = new FixedView();
        view.Status = view.Status with { Nodes = [view.Status.Nodes[0] with { Http = null }] };
        builder.Services.AddEngine(TestEngine.Over(store, clock)).AddKeyValueApi();
        builder.Services.AddSingleton<IClusterView>(view).AddSingleton<IClusterControl>(new NoControl());
        builder.Logging.ClearProviders();
        var app = builder.Build();
        var node = new KvNode(app, view);
        app.Use(next => context => node.AnswerAsync(context, () => next(context)));
        app.MapKeyValueApi();
        await app.StartAsync();
        return node;
    }

    /// <summary>The fault applies to the first requests, up to this number.</summary>
    public void FailFirst(int count, Func<HttpContext, Func<Task>, Task> fault)
    {
        var left = count;
        Fault = (context, next) => Interlocked.Decrement(ref left) >= 0 ? fault(context, next) : next();
    }

    /// <summary>Connections are refused from now on.</summary>
    public async Task GoDownAsync()
    {
        var port = new Uri(_app.Urls.First()).Port;
        using var stop = new CancellationTokenSource(TimeSpan.Zero);
        await _app.StopAsync(stop.Token);
        await FreePorts.ClosedAsync(port);
    }

    public ValueTask DisposeAsync() => _app.DisposeAsync();

    private Task AnswerAsync(HttpContext context, Func<Task> next)
    {
        var request = context.Request;
        var target = request.Path + request.QueryString;
        if (ExemptsStatus && target == "/_/cluster") return next();
        Requests.Enqueue((request.Method, target, request.Headers["Idempotency-Key"].ToString()));
        return Fault(context, next);
    }

    private sealed class NoControl : IClusterControl
    {
        public Task<string?> ReplaceDiskAsync(NodeId node) =>
            throw new InvalidOperationException("No test asks for it.");

        public string? Verify(long bytesPerSecond) => throw new InvalidOperationException("No test asks for it.");
    }
}
