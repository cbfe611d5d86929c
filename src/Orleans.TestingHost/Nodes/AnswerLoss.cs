using System.Text.Json;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using OrleansKv.Grains;

namespace OrleansKv.TestingHost.Nodes;

/// <summary>Drops the answers to committed writes as they leave a node, through its gateway or over HTTP.</summary>
/// <remarks>A fault in the clients' transports would miss the application's own clients, and plain HTTP.</remarks>
internal sealed class AnswerLoss : IIncomingGrainCallFilter, IStartupFilter
{
    private readonly Lock _gate = new();
    private readonly Dictionary<string, int> _left = [];
    private int _lost;

    public int Lost => Volatile.Read(ref _lost);

    public void Lose(string key, int count)
    {
        lock (_gate) _left[key] = count;
    }

    /// <summary>The client gets the exception that it would get without an answer, only sooner.</summary>
    public async Task Invoke(IIncomingGrainCallContext context)
    {
        var argument = context.Request.GetArgumentCount() > 0 ? context.Request.GetArgument(0) : null;
        await context.Invoke();
        var written = (argument, context.Response is { Exception: null } answer ? answer.Result : null) switch
        {
            (string key, KeyWrite { Kind: WriteKind.Committed }) => [key],
            (KeyChange, KeyWrite { Kind: WriteKind.Committed }) => [$"{context.TargetId.Key}"],
            (TransactionCall call, TransactionReply { Outcome.Kind: WriteKind.Committed } reply) =>
                from step in reply.Succeeded ? call.Then : call.Else where step.Change is not null select step.Key,
            _ => [],
        };
        if (TryTake(written)) throw new TimeoutException("The test has dropped the answer.");
    }

    public Action<IApplicationBuilder> Configure(Action<IApplicationBuilder> next) => app => next(app.Use(ServeAsync));

    private async Task ServeAsync(HttpContext context, RequestDelegate next)
    {
        bool isArmed;
        lock (_gate) isArmed = _left.Values.Any(count => count > 0);
        if (isArmed && context.Request.Method is "PUT" or "POST" or "DELETE")
        {
            var written = await KeysOfAsync(context.Request);
            context.Response.OnStarting(() =>
            {
                if (context.Response.StatusCode < 300 && TryTake(written)) context.Abort();
                return Task.CompletedTask;
            });
        }
        await next(context);
    }

    private bool TryTake(IEnumerable<string> written)
    {
        lock (_gate)
        {
            if (written.FirstOrDefault(key => _left.GetValueOrDefault(key) > 0) is not { } found) return false;
            _left[found]--;
            _lost++;
            return true;
        }
    }

    /// <summary>The keys that a request changes, without the name of their application.</summary>
    private static async Task<string[]> KeysOfAsync(HttpRequest request)
    {
        var path = request.HttpContext.Features.GetRequiredFeature<IHttpRequestFeature>().RawTarget.Split('?')[0][1..];
        if (path.StartsWith(Applications.Prefix, StringComparison.Ordinal))
            path = path[Applications.Prefix.Length..].Split('/', 2)[^1];
        return path switch
        {
            "_/key" => [$"{request.Query["name"]}"],
            "_/push" => [$"{request.Query["prefix"]}"],
            "_/batch" or "_/txn" => await KeysInBodyAsync(request),
            _ => [Uri.UnescapeDataString(path)],
        };
    }

    private static async Task<string[]> KeysInBodyAsync(HttpRequest request)
    {
        request.EnableBuffering();
        try
        {
            using var body = await JsonDocument.ParseAsync(request.Body, ValueJson.Deep);
            return
            [
                .. from list in body.RootElement.EnumerateObject()
                   where list.Value.ValueKind == JsonValueKind.Array
                   from operation in list.Value.EnumerateArray()
                   where ValueJson.Text(operation, "op") is not (null or "get")
                   select ValueJson.Text(operation, "key") ?? "",
            ];
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            return []; // the node says what is wrong with it
        }
        finally
        {
            request.Body.Position = 0;
        }
    }
}
