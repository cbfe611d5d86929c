using Microsoft.AspNetCore.Http;

namespace OrleansKv.Api.Listing;

/// <summary>Handles GET /_/folder and POST /_/delete.</summary>
internal sealed class FolderEndpoint(StoreEngine engine)
{
    public async ValueTask<Problem?> ReadAsync(ApiRequest request)
    {
        var query = request.Query;
        var (prefix, separator, part) = (query.Find("prefix"), query.Find("separator"), query.Find("contains"));
        var (sizes, cursor) = (query.Flag("sizes"), query.Find("cursor"));
        var limit = ListRequest.LimitOf(query.Find("limit"));
        if ((prefix.Problem ?? separator.Problem ?? part.Problem ?? sizes.Problem ?? cursor.Problem ?? limit.Problem)
            is { } problem)
            return problem;
        var wanted = FolderQuery.Of(prefix.Value ?? "", separator.Value, part.Value, sizes.Value);
        var page = await engine.ReadFolderAsync(request.Caller, wanted, cursor.Value, limit.Value, request.Aborted);
        if (page.Refusal is { } refusal) return Problems.Of(refusal);
        var body = JsonBody.Rent();
        var json = body.Writer;
        json.WriteStartObject();
        json.WriteStartArray("entries"u8);
        foreach (var entry in page.Value.Entries)
        {
            json.WriteStartObject();
            entry.WriteMembers(json);
            json.WriteEndObject();
        }
        json.WriteEndArray();
        return await EndAsync(request.Context, body, page.Value.Cursor);
    }

    public async ValueTask<Problem?> DeleteAsync(ApiRequest request)
    {
        const string Usage = "POST /_/delete takes prefix, from, to and cursor, but no body.";
        var query = request.Query;
        var (parsed, cursor) = (ListRequest.RangeOf(query), query.Find("cursor"));
        if ((parsed.Problem ?? cursor.Problem) is { } problem) return problem;
        if (Array.Find(["prefix", "from", "to"], name => query.Find(name).Value == "") is { } empty)
            return Problems.BadRequest($"'{empty}' is empty, so nothing was deleted. POST /clear deletes every key.");
        if (await RequestBody.UnwantedAsync(request.Context, Usage) is { } unwanted) return unwanted;
        var range = new KeyRange { Prefix = parsed.Value!.Prefix, From = parsed.Value.From, To = parsed.Value.To };
        var step = await engine.DeleteRangeAsync(request.Caller, range, cursor.Value, request.Aborted);
        if (step.Refusal is Refusal.Unavailable(var why)) return ResultMap.ProblemOf(new Outcome.NotApplied(why));
        if (step.Refusal is { } refusal) return Problems.Of(refusal);
        if (step.Value.Failure is { } failure) return ResultMap.ProblemOf(failure);
        var body = JsonBody.Rent();
        body.Writer.WriteStartObject();
        body.Writer.WriteNumber("deleted"u8, step.Value.Deleted);
        return await EndAsync(request.Context, body, step.Value.Cursor);
    }

    private static async ValueTask<Problem?> EndAsync(HttpContext context, JsonBody body, string? cursor)
    {
        body.Writer.WriteString("cursor"u8, cursor);
        body.Writer.WriteBoolean("complete"u8, cursor is null);
        body.Writer.WriteEndObject();
        context.Response.Headers.CacheControl = "no-cache";
        await body.SendAsync(context);
        return null;
    }
}
