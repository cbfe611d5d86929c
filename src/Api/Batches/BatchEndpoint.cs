namespace OrleansKv.Api.Batches;

/// <summary>Handles POST /_/batch: many operations in one request, each with its own result. Not atomic.</summary>
internal sealed class BatchEndpoint(StoreEngine engine)
{
    public async ValueTask<Problem?> AnswerAsync(ApiRequest request)
    {
        var age = IdempotencyHeaders.AgeOf(request.Headers[IdempotencyHeaders.AgeHeader]);
        var keepsReceipts = IdempotencyHeaders.KeepsReceipt(request.Headers);
        var whole = IdempotencyHeaders.Of(request.Headers, request.Query);
        if ((age.Problem ?? keepsReceipts.Problem ?? whole.Problem) is { } noId) return noId;
        var items = await BatchBody.OfBatch.ReadAsync<Parsed<BatchItem>[]>(
            request.Context, engine.Options,
            (body, lists) => Parse(
                body, lists[0], request.CallerForParsing, new(whole.Value?.Text, keepsReceipts.Value, age.Value)));
        if (items.Problem is { } problem) return problem;
        KeyOperation[] valid = [.. from item in items.Value! where item.Problem is null select item.Value!.Operation];
        var results = await new BatchRun(engine, request.Caller, JsonBody.BytesOf).RunAsync(valid, request.Aborted);
        await BatchAnswer.SendAsync(request.Context, items.Value!, results);
        return null;
    }

    private Parsed<BatchItem>[] Parse(ReadOnlySpan<byte> body, List<Range> parts, Caller caller, ItemRetries ofBatch)
    {
        // A batch may change one key twice, so each position gets its own id. Hashing keeps the text short enough.
        var stem = ofBatch.DefaultKey is { } given ? $"{IdempotencyKeys.ToOperationId(default, given)}" : null;
        var items = new Parsed<BatchItem>[parts.Count];
        for (var i = 0; i < items.Length; i++)
            items[i] = BatchItem.Parse(
                body[parts[i]], engine, caller, stem is null ? ofBatch : ofBatch with { DefaultKey = $"{stem}/{i}" });
        return items;
    }
}
