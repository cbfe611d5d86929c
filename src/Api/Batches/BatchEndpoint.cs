namespace OrleansKv.Api.Batches;

/// <summary>Handles POST /_/batch: many operations in one request, each with its own result. Not atomic.</summary>
internal sealed class BatchEndpoint(StoreEngine engine)
{
    public async ValueTask<Problem?> AnswerAsync(ApiRequest request)
    {
        if (Preconditions.AreForOneKey(request.Headers))
            return Problems.BadRequest(
                "A batch takes neither a condition nor an Idempotency-Key in its headers: give each operation its own "
                + "\"ifMatch\", \"ifNoneMatch\" and \"idempotencyKey\".");
        if (Safeguards.ProblemOf(request.Query, null) is { } dropped) return dropped;
        var age = IdempotencyHeaders.AgeOf(request.Headers[IdempotencyHeaders.AgeHeader]);
        if (age.Problem is { } noAge) return noAge;
        var items = await BatchBody.OfBatch.ReadAsync<Parsed<BatchItem>[]>(
            request.Context, engine.Options,
            (body, lists) => Parse(body, lists[0], request.CallerForParsing, request.AgeNow(age.Value, engine.Time)));
        if (items.Problem is { } problem) return problem;
        KeyOperation[] valid = [.. from item in items.Value! where item.Problem is null select item.Value!.Operation];
        var results = await new BatchRun(engine, request.Caller, JsonBody.BytesOf).RunAsync(valid, request.Aborted);
        await BatchAnswer.SendAsync(request.Context, items.Value!, results);
        return null;
    }

    private Parsed<BatchItem>[] Parse(ReadOnlySpan<byte> body, List<Range> parts, Caller caller, TimeSpan age)
    {
        var items = new Parsed<BatchItem>[parts.Count];
        for (var i = 0; i < items.Length; i++) items[i] = BatchItem.Parse(body[parts[i]], engine, caller, age);
        return items;
    }
}
