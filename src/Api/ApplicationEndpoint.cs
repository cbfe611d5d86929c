using System.Collections.Concurrent;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using OrleansKv.Api.Backups;
using OrleansKv.Api.Batches;
using OrleansKv.Api.Keys;
using OrleansKv.Api.Listing;
using OrleansKv.Api.Watching;

namespace OrleansKv.Api;

/// <summary>
/// /_/apps/{name}/...: the endpoints for keys, over the keys of one application. The application is in the path, which
/// a node of an older version refuses; it would ignore a header or a query parameter, and use the ordinary keys.
/// </summary>
internal sealed class ApplicationEndpoint(
    IKeyValueStore store, IWatchable watches, KeyNames names, IServiceProvider services)
{
    /// <summary>Clients choose the names, so the endpoints are kept for this many applications at most.</summary>
    private const int MaxCached = 1000;

    private readonly ConcurrentDictionary<string, Endpoints> _kept = [];

    /// <summary>GET /_/apps.</summary>
    public async ValueTask<Problem?> ListAsync(HttpContext context)
    {
        if (await ApplicationStore.NamesAsync(store, context.RequestAborted) is not { } found)
            return ResultMap.Unavailable("No majority of the replicas answered in time.");
        context.Response.Headers.CacheControl = "no-cache";
        var body = JsonBody.Rent();
        body.Writer.WriteStartObject();
        body.Writer.WriteStartArray("applications"u8);
        foreach (var name in found) body.Writer.WriteStringValue(name);
        body.Writer.WriteEndArray();
        body.Writer.WriteEndObject();
        await body.SendAsync(context);
        return null;
    }

    /// <param name="name">The path after that of the application.</param>
    public ValueTask<Problem?> AnswerAsync(HttpContext context, string application, string name, QueryText query)
    {
        if (!_kept.TryGetValue(application, out var own))
        {
            if (_kept.Count >= MaxCached) _kept.Clear();
            _kept[application] = own = Make(new(application, store, watches));
        }
        var method = context.Request.Method;
        var isRead = method is "GET" or "HEAD";
        return name switch
        {
            "clear" when method == "POST" && !query.Has(WriteEndpoint.Op) =>
                new(Problems.BadRequest(Applications.NoClear)),
            "_/key" => own.Keys.AnswerNamedAsync(context, query),
            "_/keys" when isRead => own.Listing.AnswerAsync(context, query),
            "_/watch" when isRead => own.Watch.AnswerAsync(context, query),
            "_/backup" when isRead => own.Backups.PageAsync(context, query),
            "_/keys" or "_/watch" or "_/backup" => new(Problems.NotAllowed(method, "GET, HEAD")),
            "_/batch" when method == "POST" => own.Batches.AnswerAsync(context),
            "_/restore" when method == "POST" => own.Backups.RestoreAsync(context),
            "_/take" when method == "POST" => own.Takes.AnswerAsync(context, query),
            "_/batch" or "_/restore" or "_/take" => new(Problems.NotAllowed(method, "POST")),
            ['_', '/', ..] => new(Problems.Reserved(name)),
            _ => own.Keys.AnswerAsync(context, name, query),
        };
    }

    private Endpoints Make(ApplicationStore own)
    {
        var shorter = names with { MaxBytes = Math.Min(names.MaxBytes, Applications.KeyBytes), HasLegacyKeys = false };
        return new(
            new(shorter, New<ReadEndpoint>(own), New<WriteEndpoint>(own)), New<ListEndpoint>(own),
            New<WatchEndpoint>(own), New<BatchEndpoint>(own, shorter), New<BackupEndpoint>(own),
            New<TakeEndpoint>(own));

        T New<T>(params object[] given) => ActivatorUtilities.CreateInstance<T>(services, given);
    }

    private sealed record Endpoints(
        KeyEndpoint Keys, ListEndpoint Listing, WatchEndpoint Watch, BatchEndpoint Batches, BackupEndpoint Backups,
        TakeEndpoint Takes);
}
