using Microsoft.AspNetCore.Http;

namespace OrleansKv.Api.Listing;

/// <summary>POST /_/take: deletes the first key of a range, and answers with its entry.</summary>
internal sealed class TakeEndpoint(IKeyValueStore store, OperationIdAllocator ids)
{
    /// <summary>Each round was lost to another worker, so the queue moves on.</summary>
    private const int Rounds = 100;

    public async ValueTask<Problem?> AnswerAsync(HttpContext context, QueryText query)
    {
        const string Usage = "POST /_/take has no parameters other than prefix, from, to and reverse, and no body.";
        if (Preconditions.AreForOneKey(context.Request.Headers))
            return Problems.BadRequest(
                "POST /_/take takes neither a condition nor an Idempotency-Key: a repeat takes another key. To repeat"
                + " safely, ask GET /_/keys?next=true&values=true for a key, and DELETE it with If-Match.");
        if (!query.HasOnly("prefix", "from", "to", "reverse")) return Problems.BadRequest(Usage);
        if (!query.Has("prefix"))
            return Problems.BadRequest("Name the queue, as in ?prefix=jobs/. An empty prefix takes any key.");
        var range = ListRequest.RangeOf(query);
        if (range.Problem is { } noRange) return noRange;
        if (await RequestBody.UnwantedAsync(context, Usage) is { } unwanted) return unwanted;
        return await TakeAsync(context, range.Value! with { Mode = ListMode.Next });
    }

    private async ValueTask<Problem?> TakeAsync(HttpContext context, ListQuery next)
    {
        for (var round = 0; round < Rounds; round++)
        {
            var page = await store.ListAsync(next, context.RequestAborted);
            if (page.Error is { } error) return ResultMap.ProblemOf(new WriteResult.NotApplied(error));
            if (page is { Keys: [], Cursor: null })
            {
                // Not 404, which is the answer of an older node that does not know the path.
                context.Response.StatusCode = StatusCodes.Status204NoContent;
                return null;
            }
            if (page.Keys is not [var listed, ..])
            {
                next = next with { After = page.Cursor };
                continue;
            }
            if (!RequestBudget.TryTake(context, JsonBody.BytesOf(listed.Entry.Value))) return Problems.Overloaded();
            var result = await DeleteAsync(context, listed);
            if (result is WriteResult.ConditionFailed) continue;
            if (result is WriteResult.Unknown) return ResultMap.MayBeTaken(json => Write(json, listed));
            if (result is not WriteResult.Committed) return ResultMap.ProblemOf(result);
            var body = JsonBody.Rent();
            body.Writer.WriteStartObject();
            Write(body.Writer, listed);
            body.Writer.WriteEndObject();
            await body.SendAsync(context);
            return null;
        }
        return Problems.Overloaded();
    }

    /// <summary>An unknown outcome is settled by a repeat with the same id, if that is recognized or applied.</summary>
    private async ValueTask<WriteResult> DeleteAsync(HttpContext context, ListedKey listed)
    {
        var delete = Change.Delete(ids.Next(), listed.Entry.Revision);
        var result = await RequestBudget.ChangeAsync(context, store, listed.Key, delete, context.RequestAborted);
        return result is WriteResult.Unknown
            && await store.ChangeAsync(listed.Key, delete, context.RequestAborted) is WriteResult.Committed settled
                ? settled
                : result;
    }

    private static void Write(System.Text.Json.Utf8JsonWriter json, ListedKey listed) =>
        ListEndpoint.Write(json, listed, withValue: true);
}
