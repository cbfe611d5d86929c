using Microsoft.AspNetCore.Http;

namespace OrleansKv.Api.Listing;

/// <summary>POST /_/take: deletes the first key of a range, and answers with its entry.</summary>
internal sealed class TakeEndpoint(StoreEngine engine)
{
    public async ValueTask<Problem?> AnswerAsync(ApiRequest request)
    {
        var (context, query) = (request.Context, request.Query);
        const string Usage =
            "POST /_/take has no parameters other than prefix, from, to, reverse and idempotencyKey, and no body.";
        if (request.Headers.IfMatch.Count + request.Headers.IfNoneMatch.Count > 0)
            return Problems.BadRequest("POST /_/take takes no condition: it chooses the key itself.");
        if (!query.HasOnly("prefix", "from", "to", "reverse", "idempotencyKey")) return Problems.BadRequest(Usage);
        var idempotency = IdempotencyHeaders.Of(request.Headers, query);
        if (idempotency.Problem is { } noId) return noId;
        if (!query.Has("prefix"))
            return Problems.BadRequest("Name the queue, as in ?prefix=jobs/. An empty prefix takes any key.");
        var range = ListRequest.RangeOf(query);
        if (range.Problem is { } noRange) return noRange;
        if (await RequestBody.UnwantedAsync(context, Usage) is { } unwanted) return unwanted;
        var taken = await engine.TakeAsync(
            request.Caller, range.Value!, request.Aged(idempotency.Value, engine.Time), JsonBody.BytesOf,
            request.Aborted);
        if (taken.Refusal is { } refusal) return Problems.Of(refusal);
        switch (taken.Value)
        {
            case null:
                // Not 404, which is the answer of an older node that does not know the path.
                context.Response.StatusCode = StatusCodes.Status204NoContent;
                return null;
            case (WriteResult.Unknown, { } entry):
                return ResultMap.MayBeTaken(json => ListEndpoint.Write(json, entry, withValue: true));
            case (WriteResult.Committed, { } entry):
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
