using System.Collections.Concurrent;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace OrleansKv.Cli.Tests.Support;

/// <summary>A node as its clients see it, with faults that the test chooses.</summary>
internal sealed class FakeServer : IAsyncDisposable
{
    private readonly WebApplication _app;
    private readonly FakeApi _api;

    private FakeServer(string name, WebApplication app, FakeApi api) => (Name, _app, _api) = (name, app, api);

    public string Name { get; }

    public string Address => _app.Urls.Single();

    public Server Server => new(Name, Address);

    /// <summary>The requests of keys, oldest first, with their raw targets.</summary>
    public ConcurrentQueue<Seen> Requests { get; } = new();

    /// <summary>The reason it gives for not being ready; null: it is ready.</summary>
    public string? Problem
    {
        get => _api.Problem;
        set => _api.Problem = value;
    }

    /// <summary>Whether it leaves every request unanswered, even one for its status.</summary>
    public bool Hangs { get; set; }

    /// <summary>Answers instead of the store when it returns true.</summary>
    public Func<HttpContext, Task<bool>> Fault { get; set; } = _ => Task.FromResult(false);

    public static async Task<FakeServer> StartAsync(
        string name = "A", FakeStore? store = null, string? address = null)
    {
        var builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        builder.WebHost.UseUrls(address ?? $"http://{FreePorts.NextAddress()}");
        var app = builder.Build();
        var server = new FakeServer(name, app, new(name, store ?? new()));
        app.Run(server.AnswerAsync);
        await app.StartAsync();
        return server;
    }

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

    /// <summary>Connections are refused from now on.</summary>
    /// <param name="cutsRequests">False: it waits for those that are open, such as watches.</param>
    public async Task GoDownAsync(bool cutsRequests = false)
    {
        var address = new Uri(Address);
        await _app.StopAsync(new CancellationToken(cutsRequests));
        await FreePorts.ClosedAsync(address.Port);
    }

    public ValueTask DisposeAsync() => _app.DisposeAsync();

    public Task WaitForShutdownAsync() => _app.WaitForShutdownAsync();

    private async Task AnswerAsync(HttpContext context)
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
        await _api.AnswerAsync(context, target);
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
