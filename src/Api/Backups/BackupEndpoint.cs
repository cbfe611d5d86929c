using System.Buffers;
using Microsoft.AspNetCore.Http;
using OrleansKv.Api.Listing;
using OrleansKv.Backups;

namespace OrleansKv.Api.Backups;

/// <summary>
/// Handles GET /_/backup and POST /_/restore. Entries travel as binary backup records, so that keys, bytes, media types
/// and expiries arrive exactly as they are stored.
/// </summary>
internal sealed class BackupEndpoint(StoreEngine engine, Commands commands)
{
    /// <summary>
    /// Handles GET /_/backup: sends a page of a snapshot or listing as backup records or, with ?floor, the store's
    /// highest revision.
    /// </summary>
    public async ValueTask<Problem?> PageAsync(ApiRequest request)
    {
        var (floor, snapshot) = (request.Query.Flag("floor"), request.Query.Flag("snapshot"));
        var histories = request.Query.Flag("histories");
        if ((floor.Problem ?? snapshot.Problem ?? histories.Problem) is { } noFlag) return noFlag;
        if (floor.Value) return await FloorAsync(request);
        if ((snapshot.Value || histories.Value) && request.Query.Has("consistency"))
            return Problems.BadRequest("The parameter 'consistency' does not go with 'snapshot' or 'histories'.");
        if (snapshot.Value) return await SnapshotAsync(request, histories.Value);
        var parsed = ListRequest.Parse(request.Query);
        if (parsed.Problem is { } problem) return problem;
        if (histories.Value) return await HistoriesAsync(request, parsed.Value!.Query);
        if (parsed.Value!.Query.IsSnapshot) return await SnapshotListingAsync(request, parsed.Value.Query);
        var page = await engine.ListValuesAsync(
            request.Caller, parsed.Value!.Query, value => value.Bytes.Length, request.Aborted);
        if (ListEndpoint.ProblemOf(page) is { } noPage) return noPage;
        var records = BackupRecords.Of(page.Value.Keys.Select(BackupItem.Entry.Of));
        await SendAsync(request.Context, records, EndOf(records, page.Value.Cursor));
        return null;
    }

    /// <summary>
    /// Handles POST /_/restore: creates every entry whose key does not exist. If one fails, the request fails. It can
    /// be sent again, and the Idempotency-Key identifies the entries that it has already created. With ?id, it is
    /// rejected unless that restore is unfinished.
    /// </summary>
    public async ValueTask<Problem?> RestoreAsync(ApiRequest request)
    {
        var header = request.Headers[IdempotencyHeaders.Header];
        if (header is not [{ } id] || !IdempotencyKeys.IsValid(id))
            return Problems.BadRequest("A restore needs one Idempotency-Key, the same for all parts of a file.");
        var restore = RestoreOf(request);
        if (restore.Problem is { } noRestore) return noRestore;
        var limit = engine.Options.MaxBatchBytes;
        var body = await RequestBody.ReadAsync(
            request.Context, limit, () => Problems.TooLong("batch", $"{limit:N0} bytes"));
        if (body.Problem is { } noBody) return noBody;
        Parsed<List<BackupItem.Entry>> entries;
        string hash;
        using (body.Value) (entries, hash) = (EntriesOf(body.Value!.Bytes), Commands.HashOf(body.Value.Bytes));
        if (entries.Problem is { } damaged) return damaged;
        if (entries.Value!.Any(entry => entry.Key.IsOfApplication))
            return Problems.BadRequest("Send an application's keys to /_/apps/{name}/_/restore, without the prefix.");
        return await commands.RunAsync(
            request, hash, attempt => CreateAsync(attempt, id, restore.Value, entries.Value!));
    }

    /// <summary>Parses the id of the restore that a part belongs to; null if the request names none.</summary>
    private static Parsed<Guid?> RestoreOf(ApiRequest request)
    {
        var named = request.Query.Find("id");
        if (named.Problem is { } problem) return problem;
        if (named.Value is null) return (Guid?)null;
        if (Guid.TryParse(named.Value, out var id)) return (Guid?)id;
        return Problems.BadRequest("The parameter 'id' must be the id with which the restore began.");
    }

    private async ValueTask<Problem?> CreateAsync(
        ApiRequest request, string id, Guid? restore, List<BackupItem.Entry> entries)
    {
        if (restore is { } named && await engine.CheckUnfinishedAsync(named, request.Aborted) is { } ended)
            return Problems.Of(ended);
        var run = await new RestoreRun(engine, request.Caller, new(id)).RunAsync(entries, request.Aborted);
        if (run.Refusal is { } refusal)
            return refusal is Refusal.NotAKey ? Problems.BadRequest(refusal.Message) : Problems.Of(refusal);
        if (run.Value.Failure is { } failure) return ResultMap.ProblemOf(failure);
        var answer = JsonBody.Rent();
        answer.Writer.WriteStartObject();
        answer.Writer.WriteNumber("restored"u8, run.Value.Created);
        answer.Writer.WriteNumber("existing"u8, run.Value.Existing);
        answer.Writer.WriteNumber("expired"u8, run.Value.Expired);
        if (run.Value.Locks > 0) answer.Writer.WriteNumber("locks"u8, run.Value.Locks);
        answer.Writer.WriteEndObject();
        await answer.SendAsync(request.Context);
        return null;
    }

    private async ValueTask<Problem?> HistoriesAsync(ApiRequest request, ListQuery query)
    {
        var page = await engine.ListHistoriesAsync(request.Caller, query, request.Aborted);
        if (page.Refusal is { } refusal) return Problems.Of(refusal);
        var records = BackupRecords.Of(page.Value.Keys.Select(BackupItem.Entry.Of));
        if (!RequestBudget.TryTake(request.Context, records.Bytes)) return Problems.Overloaded();
        await SendAsync(request.Context, records, EndOf(records, page.Value.Cursor));
        return null;
    }

    private async ValueTask<Problem?> SnapshotAsync(ApiRequest request, bool withHistories)
    {
        var query = request.Query;
        if (Array.Find(["from", "to", "reverse"], query.Has) is { } other)
            return Problems.BadRequest($"A snapshot takes 'prefix', 'limit' and 'cursor', but not '{other}'.");
        var (prefix, cursor) = (query.Find("prefix"), query.Find("cursor"));
        var limit = ListRequest.LimitOf(query.Find("limit"));
        if ((prefix.Problem ?? cursor.Problem ?? limit.Problem) is { } problem) return problem;
        var page = await engine.ReadSnapshotAsync(
            request.Caller, prefix.Value ?? "", cursor.Value is "" ? null : cursor.Value, limit.Value, withHistories,
            request.Aborted);
        if (page.Refusal is { } refusal) return Problems.Of(refusal);
        await SendAsync(request.Context, page.Value.Records, page.Value.End);
        return null;
    }

    private async ValueTask<Problem?> SnapshotListingAsync(ApiRequest request, ListQuery query)
    {
        var page = await engine.ListSnapshotRecordsAsync(request.Caller, query, request.Aborted);
        if (page.Refusal is { } refusal) return Problems.Of(refusal);
        var (records, end) = page.Value;
        await SendAsync(
            request.Context, records, end.Cursor is { } next ? new BackupItem.More(next) : EndOf(records, null));
        return null;
    }

    private async ValueTask<Problem?> FloorAsync(ApiRequest request)
    {
        var highest = await engine.HighestRevisionAsync(request.Caller, request.Aborted);
        if (highest.Refusal is { } refusal) return Problems.Of(refusal);
        await SendAsync(request.Context, new BackupRecords(), new BackupItem.Floor(highest.Value));
        return null;
    }

    /// <summary>Sends a page: its entries, and then the record that ends it.</summary>
    private static async ValueTask SendAsync(HttpContext context, BackupRecords entries, BackupItem end)
    {
        var last = new ArrayBufferWriter<byte>();
        BackupCodec.Write(last, end);
        var response = context.Response;
        response.Headers.CacheControl = "no-cache";
        response.Headers.XContentTypeOptions = "nosniff";
        response.ContentType = Value.Binary;
        response.ContentLength = entries.Bytes + last.WrittenCount;
        if (context.Request.Method != "GET") return;
        foreach (var piece in entries.Pieces.Append(last.WrittenMemory))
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
                : Problems.BadRequest(
                    "The body is incomplete: it must end with a record that has the number of its keys. "
                    + "Use 'kv restore' to send a backup.");
        }
        catch (FormatException e)
        {
            return Problems.BadRequest($"The body is not a stream of records: {e.Message}.");
        }
    }

    /// <summary>The record that ends a page of a listing.</summary>
    /// <param name="lastKey">The key after which the listing continues; null on the last page.</param>
    private BackupItem EndOf(BackupRecords entries, string? lastKey) => lastKey is not null
        ? new BackupItem.More(Cursor.Of(lastKey))
        : new BackupItem.End(entries.Totals, engine.Time.GetUtcNow().ToUnixTimeMilliseconds());
}
