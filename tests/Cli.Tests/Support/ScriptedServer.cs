using System.Collections.Concurrent;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

namespace OrleansKv.Cli.Tests.Support;

/// <summary>One server of an <see cref="ApiCluster"/>: the real API, behind faults that the test chooses.</summary>
internal sealed class ScriptedServer : IAsyncDisposable, IClusterView
{
    private readonly ApiCluster _cluster;
    private readonly ApiServer _api;

    public ScriptedServer(string name, ApiCluster cluster, Engine.StoreEngine engine)
    {
        Name = name;
        _cluster = cluster;
        _api = new(engine)
        {
            View = this,
            Control = cluster,
            Port = FreePorts.Next(),
            Intercept = (context, next) => cluster.InterceptAsync(context, () => AnswerAsync(context, next)),
        };
    }

    public string Name { get; }

    public string Address => $"http://{_api.Address}";

    public Server Server => new(Name, Address);

    /// <summary>The requests of keys, oldest first, with their raw targets.</summary>
    public ConcurrentQueue<Seen> Requests { get; } = new();

    /// <summary>The reason it gives for not being ready; null: it is ready.</summary>
    public string? Problem { get; set; }

    public int FeatureLevel { get; set; } = 6;

    public ClusterStatus Status => new(
        Name, "up", Problem is null, Problem, _cluster.ClusterId, 1, _cluster.Store.Epoch,
        _cluster.Listed ?? [new(Name, "self", true, null, null, true, 5, 4096, 0)], Verification: _cluster.Verification)
    {
        FeatureLevel = FeatureLevel,
    };

    /// <summary>Whether it leaves every request unanswered, even one for its status.</summary>
    public bool Hangs { get; set; }

    /// <summary>Sees all requests but those for status and health. Returns true if it has answered.</summary>
    public Func<HttpContext, Task<bool>> Fault { get; set; } = _ => Task.FromResult(false);

    public Task StartAsync() => _api.StartAsync();

    /// <summary>A fault for the first requests of keys, up to this number.</summary>
    public void FailFirst(int count, Func<HttpContext, Task> fault)
    {
        var left = count;
        Fault = async context =>
        {
            if (Interlocked.Decrement(ref left) < 0) return false;
            await fault(context);
            return true;
        };
    }

    /// <inheritdoc cref="ApiServer.GoDownAsync"/>
    public Task GoDownAsync(bool cutsRequests = false) => _api.GoDownAsync(cutsRequests);

    public ValueTask DisposeAsync() => _api.DisposeAsync();

    private async Task AnswerAsync(HttpContext context, Func<Task> next)
    {
        var target = context.Features.GetRequiredFeature<IHttpRequestFeature>().RawTarget;
        var isKey = !target.StartsWith("/_/cluster", StringComparison.Ordinal)
            && !target.StartsWith("/_/health", StringComparison.Ordinal);
        if (isKey)
        {
            Requests.Enqueue(Seen.Of(context, target));
            if (await Fault(context)) return;
        }
        if (Hangs) await new TaskCompletionSource().Task.WaitAsync(context.RequestAborted);
        await next();
    }
}

/// <summary>What was received.</summary>
internal sealed record Seen(string Method, string Target, string IdempotencyKey, string IfMatch, string Ttl)
{
    public static Seen Of(HttpContext context, string target)
    {
        var headers = context.Request.Headers;
        return new(
            context.Request.Method, target, headers["Idempotency-Key"].ToString(), headers.IfMatch.ToString(),
            context.Request.Query["ttl"].ToString());
    }
}
