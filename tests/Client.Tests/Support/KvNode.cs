using System.Collections.Concurrent;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Core;

namespace OrleansKv.Client.Tests.Support;

/// <summary>The API in a real server on a free port, with faults that the test chooses.</summary>
internal sealed class KvNode : IAsyncDisposable
{
    private readonly ApiServer _server;

    private KvNode(IKeyValueStore store, TimeProvider clock, Action<ListenOptions>? listen)
    {
        View.Status = View.Status with { Nodes = [View.Status.Nodes[0] with { Http = null }] };
        _server = new(TestEngine.Over(store, clock))
        {
            View = View,
            Port = FreePorts.Next(),
            Listen = listen,
            Intercept = AnswerAsync,
        };
    }

    /// <summary>At first its status names no address, so clients learn nothing.</summary>
    public FixedView View { get; } = new();

    public string Address => _server.Address;

    /// <summary>What arrived, oldest first: method, target and idempotency key.</summary>
    public ConcurrentQueue<(string Method, string Target, string Id)> Requests { get; } = new();

    /// <summary>Replaces the API; it may call it.</summary>
    public Func<HttpContext, Func<Task>, Task> Fault { get; set; } = (_, next) => next();

    /// <summary>Whether requests for the status bypass the faults and the record of requests.</summary>
    public bool ExemptsStatus { get; set; }

    public static async Task<KvNode> StartAsync(
        IKeyValueStore store, TimeProvider clock, Action<ListenOptions>? listen = null)
    {
        var node = new KvNode(store, clock, listen);
        await node._server.StartAsync();
        return node;
    }

    /// <summary>The fault applies to the first requests, up to this number.</summary>
    public void FailFirst(int count, Func<HttpContext, Func<Task>, Task> fault)
    {
        var left = count;
        Fault = (context, next) => Interlocked.Decrement(ref left) >= 0 ? fault(context, next) : next();
    }

    /// <summary>Connections are refused from now on.</summary>
    public Task GoDownAsync() => _server.GoDownAsync(cutsRequests: true);

    public ValueTask DisposeAsync() => _server.DisposeAsync();

    private Task AnswerAsync(HttpContext context, Func<Task> next)
    {
        var request = context.Request;
        var target = request.Path + request.QueryString;
        if (ExemptsStatus && target == "/_/cluster") return next();
        Requests.Enqueue((request.Method, target, request.Headers["Idempotency-Key"].ToString()));
        return Fault(context, next);
    }
}
