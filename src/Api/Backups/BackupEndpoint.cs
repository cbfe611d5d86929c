using System.Buffers;
using Microsoft.AspNetCore.Http;
using OrleansKv.Api.Listing;
using OrleansKv.Backups;

namespace OrleansKv.Api.Backups;

/// <summary>
/// Handles GET /_/backup and POST /_/restore. Entries travel as binary backup records, so that keys, bytes, media types
/// and expiries arrive exactly as they are stored.
/// </summary>
internal sealed class BackupEndpoint(StoreEngine engine)
{
    /// <summary>
    /// Handles GET /_/backup: sends a page of a snapshot or listing as backup records or, with ?floor, the store's
    /// highest revision.
    /// </summary>
    public async ValueTask<Problem?> PageAsync(ApiRequest request)
    {
        var (floor, snapshot) = (request.Query.Flag("floor"), request.Query.Flag("snapshot"));
        // Histories are sent only on request, because an older kv cannot read their records.
        var histories = request.Query.Flag("histories");
        if ((floor.Problem ?? snapshot.Problem ?? histories.Problem) is { } noFlag) return noFlag;
        if (floor.Value) return await FloorAsync(request);
        if (snapshot.Value) return await SnapshotAsync(request, histories.Value);
        var parsed = ListRequest.Parse(request.Query);
        if (parsed.Problem is { } problem) return problem;
        if (parsed.Value!.Query.Mode != ListMode.Keys)
            return Problems.BadRequest("A backup takes neither 'count' nor 'next': use GET /_/keys.");
        if (histories.Value) return await HistoriesAsync(request, parsed.Value.Query);
        var page = await engine.ListValuesAsync(
            request.Caller, parsed.Value.Query, value => value.Bytes.Length, request.Aborted);
        if (ListEndpoint.ProblemOf(page) is { } noPage) return noPage;
        await SendAsync(request.Context, Records(page.Value.Keys.Select(BackupItem.Entry.Of), page.Value.Cursor));
        return null;
    }

    /// <summary>
    /// Handles POST /_/restore: creates every entry whose key does not exist. If one fails, the request fails. It can
    /// be sent again, and the Idempotency-Key identifies the entries that it has already created.
    /// </summary>
    public async ValueTask<Problem?> RestoreAsync(ApiRequest request)
    {
        var header = request.Headers[IdempotencyHeaders.Header];
        if (header is not [{ } id] || !IdempotencyKeys.IsValid(id))
            return Problems.BadRequest("A restore needs one Idempotency-Key, the same for all parts of a file.");
        var limit = engine.Options.MaxBatchBytes;
        var body = await RequestBody.ReadAsync(
            request.Context, limit, () => Problems.TooLong("batch", $"{limit:N0} bytes"));
        if (body.Problem is { } noBody) return noBody;
        Parsed<List<BackupItem.Entry>> entries;
        using (body.Value) entries = EntriesOf(body.Value!.Bytes);
        if (entries.Problem is { } damaged) return damaged;
        if (entries.Value!.Any(entry => entry.Key.IsOfApplication))
            return Problems.BadRequest("Send an application's keys to /_/apps/{name}/_/restore, without the prefix.");
        var run = await new RestoreRun(engine, request.Caller, new(id)).RunAsync(entries.Value!, request.Aborted);
        if (run.Refusal is { } refusal)
            return refusal is Refusal.NotAKey ? Problems.BadRequest(refusal.Message) : Problems.Of(refusal);
        if (run.Value.Failure is { } failure) return ResultMap.ProblemOf(failure);
        var answer = JsonBody.Rent();
        answer.Writer.WriteStartObject();
        answer.Writer.WriteNumber("restored"u8, run.Value.Created);
        answer.Writer.WriteNumber("existing"u8, run.Value.Existing);
        answer.Writer.WriteNumber("expired"u8, run.Value.Expired);
        answer.Writer.WriteEndObject();
        await answer.SendAsync(request.Context);
        return null;
    }

    private async ValueTask<Problem?> HistoriesAsync(ApiRequest request, ListQuery query)
    {
        var page = await engine.ListHistoriesAsync(request.Caller, query, request.Aborted);
        if (page.Refusal is { } refusal) return Problems.Of(refusal);
        var records = Records(page.Value.Keys.Select(BackupItem.Entry.Of), page.Value.Cursor);
        if (!RequestBudget.TryTake(request.Context, records.WrittenCount)) return Problems.Overloaded();
        await SendAsync(request.Context, records);
        return null;
    }

    private async ValueTask<Problem?> SnapshotAsync(ApiRequest request, bool withHistories)
    {
        var query = request.Query;
        if (Array.Find(["from", "to", "reverse", "count", "next"], query.Has) is { } other)
            return Problems.BadRequest($"A snapshot takes 'prefix', 'limit' and 'cursor', but not '{other}'.");
        var (prefix, cursor) = (query.Find("prefix"), query.Find("cursor"));
        var limit = ListRequest.LimitOf(query.Find("limit"));
        if ((prefix.Problem ?? cursor.Problem ?? limit.Problem) is { } problem) return problem;
        var page = await engine.ReadSnapshotAsync(
            request.Caller, prefix.Value ?? "", cursor.Value is "" ? null : cursor.Value, limit.Value, withHistories,
            request.Aborted);
        if (page.Refusal is { } refusal) return Problems.Of(refusal);
        var end = new ArrayBufferWriter<byte>();
        BackupCodec.Write(end, page.Value.End);
        await SendAsync(request.Context, end, before: page.Value.Records);
        return null;
    }

    private async ValueTask<Problem?> FloorAsync(ApiRequest request)
    {
        var highest = await engine.HighestRevisionAsync(request.Caller, request.Aborted);
        if (highest.Refusal is { } refusal) return Problems.Of(refusal);
        var record = new ArrayBufferWriter<byte>();
        BackupCodec.Write(record, new BackupItem.Floor(highest.Value));
        await SendAsync(request.Context, record);
        return null;
    }

    /// <param name="before">Records that are sent first.</param>
    private static async ValueTask SendAsync(
        HttpContext context, ArrayBufferWriter<byte> records, BackupRecords? before = null)
    {
        var response = context.Response;
        response.Headers.CacheControl = "no-cache";
        response.Headers.XContentTypeOptions = "nosniff";
        response.ContentType = Value.Binary;
        response.ContentLength = (before?.Bytes ?? 0) + records.WrittenCount;
        if (context.Request.Method != "GET") return;
        foreach (var piece in (before?.Pieces ?? []).Append(records.WrittenMemory))
            await SlowClients.SendAsync(context, piece);
    }

    private static Parsed<List<BackupItem.Entry>> EntriesOf(ReadOnlySpan<byte> body)
    {
        try
        {
            var items = BackupCodec.ReadAll(body);
            var entries = items.OfType<BackupItem.Entry>().ToList();
            return items[^1] is BackupItem.End end && end.Totals.Keys == entries.Count(entry => !entry.IsDeleted)
                ? entries
                : Problems.BadRequest("The stream does not end with the number of its records.");
        }
        catch (FormatException e)
        {
            return Problems.BadRequest($"The body is not a stream of records: {e.Message}.");
        }
    }

    private ArrayBufferWriter<byte> Records(IEnumerable<BackupItem.Entry> entries, string? lastKey)
    {
        var records = new ArrayBufferWriter<byte>(1024);
        var totals = new BackupTotals();
        foreach (var entry in entries)
        {
            totals = totals.With(entry);
            BackupCodec.Write(records, entry);
        }
        BackupItem end = lastKey is not null
            ? new BackupItem.More(Cursor.Of(lastKey))
            : new BackupItem.End(totals, engine.Time.GetUtcNow().ToUnixTimeMilliseconds());
        BackupCodec.Write(records, end);
        return records;
    }
}
