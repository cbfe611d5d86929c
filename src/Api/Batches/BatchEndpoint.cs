using Microsoft.AspNetCore.Http;

namespace OrleansKv.Api.Batches;

/// <summary>POST /_/batch: many operations in one request, each with its own result. Not atomic.</summary>
internal sealed class BatchEndpoint(StoreEngine engine)
{
    public async ValueTask<Problem?> AnswerAsync(ApiRequest request)
    {
        if (Preconditions.AreForOneKey(request.Headers))
            return Problems.BadRequest(
                "A batch takes neither a condition nor an Idempotency-Key in its headers: give each operation its own "
                + "\"ifMatch\", \"ifNoneMatch\" and \"idempotencyKey\".");
        if (Safeguards.ProblemOf(request.Query, null) is { } dropped) return dropped;
        var type = MediaTypes.OfBody(request.Context.Request.ContentType);
        if (type.Problem is { } noType) return noType;
        if (type.Value != Value.Json)
            return Problems.UnsupportedType("A batch is JSON: send it with 'Content-Type: application/json'.");
        var age = IdempotencyHeaders.AgeOf(request.Headers[IdempotencyHeaders.AgeHeader]);
        if (age.Problem is { } noAge) return noAge;
        var items = await ReadAsync(request.Context, request.Caller, age.Value);
        if (items.Problem is { } problem) return problem;
        KeyOperation[] valid = [.. from item in items.Value! where item.Problem is null select item.Value!.Operation];
        var results = await new BatchRun(engine, request.Caller, JsonBody.BytesOf).RunAsync(valid, request.Aborted);
        await BatchAnswer.SendAsync(request.Context, items.Value!, results);
        return null;
    }

    private async ValueTask<Parsed<Parsed<BatchItem>[]>> ReadAsync(HttpContext context, Caller caller, TimeSpan age)
    {
        var limit = engine.Options.MaxBatchBytes;
        var body = await RequestBody.ReadAsync(context, limit, () => Problems.BatchTooLong(limit));
        if (body.Problem is { } problem) return problem;
        using (body.Value)
            return JsonCharset.ProblemOf(context.Request.ContentType, body.Value!.Bytes) is { } notUtf8
                ? notUtf8
                : Parse(JsonText.WithoutMark(body.Value.Bytes), caller, age);
    }

    private Parsed<Parsed<BatchItem>[]> Parse(ReadOnlySpan<byte> body, Caller caller, TimeSpan age)
    {
        var parts = BatchBody.Parse(body, engine.Options.MaxBatchOperations);
        if (parts.Problem is { } problem) return problem;
        var items = new Parsed<BatchItem>[parts.Value!.Count];
        for (var i = 0; i < items.Length; i++) items[i] = BatchItem.Parse(body[parts.Value[i]], engine, caller, age);
        return items;
    }
}
