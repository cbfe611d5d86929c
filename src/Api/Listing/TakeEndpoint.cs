using Microsoft.AspNetCore.Http;

namespace OrleansKv.Api.Listing;

/// <summary>POST /_/take: deletes the first key of a range, and answers with its entry.</summary>
internal sealed class TakeEndpoint(StoreEngine engine)
{
    public async ValueTask<Problem?> AnswerAsync(ApiRequest request)
    {
        var (context, query) = (request.Context, request.Query);
        const string Usage = "POST /_/take takes no body: name the queue in the query, as in ?prefix=jobs/.";
        var idempotency = IdempotencyHeaders.Of(request.Headers, query);
        if (idempotency.Problem is { } noId) return noId;
        if (!query.Has("prefix")) return Problems.BadRequest("Name the queue, as in ?prefix=jobs/.");
        // An unset variable in a script must not widen the range.
        if (Array.Find(["prefix", "from", "to"], name => query.Find(name).Value == "") is { } empty)
            return Problems.BadRequest($"'{empty}' is empty, so nothing was taken. Name the queue: ?prefix=jobs/.");
        var range = ListRequest.RangeOf(query);
        if (range.Problem is { } noRange) return noRange;
        if (await RequestBody.UnwantedAsync(context, Usage) is { } unwanted) return unwanted;
        var taken = await engine.TakeAsync(
            request.Caller, range.Value!, idempotency.Value, JsonBody.BytesOf, request.Aborted);
        if (taken.Refusal is { } refusal) return Problems.Of(refusal);
        switch (taken.Value)
        {
            case null:
                context.Response.StatusCode = StatusCodes.Status204NoContent;
                return null;
            case (Outcome.Unknown, { } entry):
                return ResultMap.MayBeTaken(json => ListEndpoint.Write(json, entry, withValue: true));
            case (Outcome.Committed, { } entry):
                var body = JsonBody.Rent();
                body.Writer.WriteStartObject();
                ListEndpoint.Write(body.Writer, entry, withValue: true);
                body.Writer.WriteEndObject();
                await body.SendAsync(context);
                return null;
            case var (outcome, _):
                return ResultMap.ProblemOf(outcome);
        }
    }
}
