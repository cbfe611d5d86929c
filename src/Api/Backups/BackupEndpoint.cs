using System.Buffers;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Options;
using OrleansKv.Api.Listing;
using OrleansKv.Backups;

namespace OrleansKv.Api.Backups;

/// <summary>
/// GET /_/backup and POST /_/restore: entries as records, so that keys, bytes, media types and expiries arrive
/// exactly as they are stored.
/// </summary>
internal sealed class BackupEndpoint(IKeyValueStore store, TimeProvider clock, IOptions<ApiOptions> options)
{
    private const string NoFloor =
        "The highest revision is not known yet: this node reaches no majority, is catching up, or the replicas are "
        + "still reading their keys after a start or a clear.";

    /// <summary>A page of a listing with values, as records; or the revision floor.</summary>
    public async ValueTask<Problem?> PageAsync(HttpContext context, QueryText query)
    {
        var floor = query.Flag("floor");
        if (floor.Problem is { } noFlag) return noFlag;
        if (floor.Value) return await FloorAsync(context);
        var request = ListRequest.Parse(query);
        if (request.Problem is { } problem) return problem;
        if (request.Value!.Query.Mode != ListMode.Keys)
            return Problems.BadRequest("A backup takes neither 'count' nor 'next': use GET /_/keys.");
        var wanted = request.Value with { WithValues = true };
        var collected = await ListEndpoint.CollectAsync(context, store, wanted, isRaw: true);
        if (collected.Problem is { } notCollected) return notCollected;
        await SendAsync(context, Records(collected.Value!));
        return null;
    }

    /// <summary>
    /// Creates every entry whose key does not exist. A problem of one is the answer for all: the same request can be
    /// sent again, and what was created by then is recognized by the Idempotency-Key.
    /// </summary>
    public async ValueTask<Problem?> RestoreAsync(HttpContext context)
    {
        var header = context.Request.Headers[Idempotency.Header];
        if (header is not [{ } id] || !IdempotencyKeys.IsValid(id))
            return Problems.BadRequest("A restore needs one Idempotency-Key, the same for all parts of a file.");
        var limit = options.Value.MaxBatchBytes;
        var body = await RequestBody.ReadAsync(context, limit, () => Problems.BatchTooLong(limit));
        if (body.Problem is { } noBody) return noBody;
        Parsed<List<BackupItem.Entry>> entries;
        using (body.Value) entries = EntriesOf(body.Value!.Bytes);
        if (entries.Problem is { } damaged) return damaged;
        if (entries.Value!.Any(entry => entry.Key.IsOfApplication))
            return Problems.BadRequest("Send an application's keys to /_/apps/{name}/_/restore, without the prefix.");
        if (store is ApplicationStore && entries.Value!.Any(entry => entry.Key.IsLegacy))
            return Problems.BadRequest(KeyError.Reserved.Message());
        if (store is ApplicationStore && !entries.Value!.All(entry => Applications.Fits(entry.Key)))
            return Problems.KeyTooLong(Applications.KeyBytes);
        var run = new RestoreRun(store, clock, id);
        if (await run.RunAsync(entries.Value!, context.RequestAborted) is { } problem) return problem;
        await run.SendAsync(context);
        return null;
    }

    private async ValueTask<Problem?> FloorAsync(HttpContext context)
    {
        if (!RequestBudget.TryList(context)) return Problems.Overloaded();
        if (await store.HighestRevisionAsync(context.RequestAborted) is not { } revision)
            return ResultMap.Unavailable(NoFloor);
        var record = new ArrayBufferWriter<byte>();
        BackupCodec.Write(record, new BackupItem.Floor(revision));
        await SendAsync(context, record);
        return null;
    }

    private static async ValueTask SendAsync(HttpContext context, ArrayBufferWriter<byte> records)
    {
        var response = context.Response;
        response.Headers.CacheControl = "no-cache";
        response.Headers.XContentTypeOptions = "nosniff";
        response.ContentType = Value.Binary;
        response.ContentLength = records.WrittenCount;
        if (context.Request.Method == "GET") await SlowClients.SendAsync(context, records.WrittenMemory);
    }

    private static Parsed<List<BackupItem.Entry>> EntriesOf(ReadOnlySpan<byte> body)
    {
        try
        {
            var items = BackupCodec.ReadAll(body);
            var entries = items.OfType<BackupItem.Entry>().ToList();
            return items[^1] is BackupItem.End end && end.Totals.Keys == entries.Count
                ? entries
                : Problems.BadRequest("The stream does not end with the number of its records.");
        }
        catch (FormatException e)
        {
            return Problems.BadRequest($"The body is not a stream of records: {e.Message}.");
        }
    }

    private ArrayBufferWriter<byte> Records(ListResult page)
    {
        var records = new ArrayBufferWriter<byte>(1024);
        var totals = new BackupTotals();
        foreach (var (key, found) in page.Keys)
        {
            var expiresAt = found.ExpiresAt?.ToUnixTimeMilliseconds() ?? 0;
            var entry = new BackupItem.Entry(key, found.Value, found.Revision, expiresAt);
            totals = totals.With(entry);
            BackupCodec.Write(records, entry);
        }
        BackupItem end = page.Cursor is { } cursor
            ? new BackupItem.More(Cursor.Of(cursor))
            : new BackupItem.End(totals, clock.GetUtcNow().ToUnixTimeMilliseconds());
        BackupCodec.Write(records, end);
        return records;
    }
}
