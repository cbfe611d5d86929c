using Microsoft.AspNetCore.Http;

namespace OrleansKv.Api.Keys;

/// <summary>POST /_/push: stores a value under the next key of a sequence.</summary>
internal sealed class PushEndpoint(StoreEngine engine)
{
    public async ValueTask<Problem?> AnswerAsync(ApiRequest request)
    {
        var given = request.Query.Find("prefix");
        if (given.Problem is { } noPrefix) return noPrefix;
        if (given.Value is not { } prefix) return Problems.BadRequest("Name the sequence, as in ?prefix=jobs/.");
        var key = engine.Sequences.KeyOf(request.CallerForParsing, prefix);
        if (key.Refusal is { } noKey) return Problems.Of(noKey);
        var parsed = await ChangeRequest.ReadAsync(request, key.Value, OperationTable.Put, engine);
        if (parsed.Problem is { } problem) return problem;
        var pushed = await engine.Sequences.PushAsync(request.Caller, key.Value, parsed.Value.Change);
        if (pushed.Refusal is { } refusal) return Problems.Of(refusal);
        if (pushed.Value is not Outcome.Committed { Number: { } position })
            return ResultMap.ProblemOf(pushed.Value);
        request.Context.Response.StatusCode = StatusCodes.Status201Created;
        var body = JsonBody.Rent();
        body.Writer.WriteStartObject();
        body.Writer.WriteString("key", SequenceKeys.KeyAt(prefix, position));
        body.Writer.WriteNumber("position", position);
        body.Writer.WriteEndObject();
        await body.SendAsync(request.Context);
        return null;
    }
}
