using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.Extensions.Hosting;
using OrleansKv.Api.Security;

namespace OrleansKv.Api.Watching;

/// <summary>Handles GET /_/watch, which streams the changes of keys as server-sent events.</summary>
internal sealed class WatchEndpoint(StoreEngine engine, Gate gate, WatchMemory memory, IHostApplicationLifetime life)
{
    public async ValueTask<Problem?> AnswerAsync(ApiRequest request)
    {
        var (context, parsed) = (request.Context, WatchRequest.Parse(request.Context.Request, request.Query));
        if (parsed.Problem is { } problem) return problem;
        var opened = await engine.WatchAsync(request.Caller, parsed.Value!.Query, request.Aborted);
        if (opened.Refusal is { } refusal) return Problems.Of(refusal);
        var opening = opened.Value;
        if (opening is WatchOpening.Gone { Reason: var gone }) return Problems.Gone(gone);
        if (opening is WatchOpening.Unavailable { Reason: var not }) return ResultMap.CannotWatch(not);
        var events = ((WatchOpening.Opened)opening).Events;
        // Clients require this confirmation, because a watch without histories would silently skip revisions.
        if (parsed.Value.Query.History) context.Response.Headers["Watch-History"] = "true";
        // A node that stops ends its answers, so that clients resume at another node immediately.
        var revoked = gate.KeepChecking(request, parsed.Value.Query.Prefix);
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(
            context.RequestAborted, life.ApplicationStopping, revoked);
        try
        {
            await SendAsync(context, events, parsed.Value.WithValues, ended.Token);
        }
        catch (OperationCanceledException) when (
            life.ApplicationStopping.IsCancellationRequested || revoked.IsCancellationRequested)
        {
            // Ending between two events leaves a well-formed response.
        }
        return null;
    }

    private async Task SendAsync(
        HttpContext context, IAsyncEnumerable<WatchEvent> events, bool withValues, CancellationToken ended)
    {
        var response = context.Response;
        // Events are always UTF-8, but general HTTP clients read text without a charset as Latin-1.
        response.ContentType = $"{EventStream.MediaType}; charset=utf-8";
        // A proxy that compresses or buffers the answer would hold events back.
        response.Headers.CacheControl = "no-cache, no-transform";
        response.Headers["X-Accel-Buffering"] = "no";
        context.Features.Get<IHttpResponseBodyFeature>()?.DisableBuffering();
        if (context.Request.Method != "GET") return;
        using var watching = CancellationTokenSource.CreateLinkedTokenSource(ended);
        var all = events.GetAsyncEnumerator(watching.Token);
        var next = Task.FromResult(true);
        var unsent = new UnsentEvents(engine.Admission.Connections);
        try
        {
            while (true)
            {
                next = all.MoveNextAsync().AsTask();
                if (!next.IsCompleted || unsent.IsFull)
                {
                    await SlowClients.FlushAsync(context, ended); // the first time, it shows that the watch is open
                    unsent.Clear();
                }
                if (!await ArrivesAsync(next, context, ended)) return;
                if (unsent.TryAdd(all.Current, withValues))
                    EventStream.Write(response.BodyWriter, all.Current, withValues);
                else if (!await TrySendLargeAsync(context, all.Current, ended)) return;
            }
        }
        finally
        {
            unsent.Clear();
            await watching.CancelAsync();
            await ((Task)next).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            await all.DisposeAsync();
        }
    }

    /// <summary>Sends an event with a large value, once there is memory for it.</summary>
    /// <returns>False if too many values wait to be sent: the answer ends, and the client can resume.</returns>
    private async Task<bool> TrySendLargeAsync(HttpContext context, WatchEvent e, CancellationToken ended)
    {
        using var share = await memory.TakeAsync(e.Value!, context.Abort, ended);
        if (share is null) return false;
        EventStream.Write(context.Response.BodyWriter, e, withValues: true);
        await SlowClients.FlushAsync(context, ended);
        return true;
    }

    /// <summary>
    /// Waits for the next event, and sends heartbeats while the store is silent. Returns false if the watch has ended.
    /// </summary>
    private async Task<bool> ArrivesAsync(Task<bool> next, HttpContext context, CancellationToken ended)
    {
        while (!next.IsCompleted)
        {
            try
            {
                return await next.WaitAsync(ApiLimits.WatchSilence, engine.Time, ended);
            }
            catch (TimeoutException)
            {
                EventStream.WriteHeartbeat(context.Response.BodyWriter);
                await SlowClients.FlushAsync(context, ended);
            }
        }
        return await next;
    }
}

/// <summary>The options of a GET /_/watch request, parsed from its query and headers.</summary>
internal sealed record WatchRequest(WatchQuery Query, bool WithValues)
{
    private const string LastEventId = "Last-Event-ID";

    public static Parsed<WatchRequest> Parse(HttpRequest request, QueryText query)
    {
        var prefix = query.Find("prefix");
        if (prefix.Problem is { } noPrefix) return noPrefix;
        var values = query.Find("values") is { Problem: null, Value: null } ? true : query.Flag("values");
        if (values.Problem is { } noValues) return noValues;
        var snapshot = query.Flag("snapshot");
        if (snapshot.Problem is { } noSnapshot) return noSnapshot;
        var history = query.Flag("history");
        if (history.Problem is { } noHistory) return noHistory;
        var skipRenewals = query.Flag("skipRenewals");
        if (skipRenewals.Problem is { } noSkipRenewals) return noSkipRenewals;
        var token = query.Find("lastEventId");
        if (token.Problem is { } noToken) return noToken;
        // A browser that reconnects sends the header, and the original address: the header is newer.
        var header = request.Headers[LastEventId].ToString();
        var last = header.Length > 0 ? header : token.Value;
        if (last?.Length == 0) last = null;
        var watch = new WatchQuery(prefix.Value ?? "", last, snapshot.Value)
        {
            History = history.Value,
            SkipRenewals = skipRenewals.Value,
            SkipsWithoutValues = skipRenewals.Value && !values.Value,
        };
        return new WatchRequest(watch, values.Value);
    }
}
