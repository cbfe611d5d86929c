using Microsoft.AspNetCore.Http;

namespace OrleansKv.Api.Listing;

/// <summary>POST /_/take: deletes the first key of a range, and answers with its entry.</summary>
internal sealed class TakeEndpoint(StoreEngine engine)
{
    public async ValueTask<Problem?> AnswerAsync(ApiRequest request)
    {
        var (context, query) = (request.Context, request.Query);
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
        var taken = await engine.TakeAsync(request.Caller, range.Value!, JsonBody.BytesOf, request.Aborted);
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
