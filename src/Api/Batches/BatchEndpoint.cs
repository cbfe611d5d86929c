using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Options;
using OrleansKv.Api.Keys;
using OrleansKv.Api.Security;

namespace OrleansKv.Api.Batches;

/// <summary>POST /_/batch: many operations in one request, each with its own result. Not atomic.</summary>
internal sealed class BatchEndpoint(
    IKeyValueStore store, KeyNames names, OperationIdAllocator ids, TimeProvider clock,
    IOptions<ApiOptions> options, Gate gate)
{
    public async ValueTask<Problem?> AnswerAsync(HttpContext context)
    {
        var request = context.Request;
        if (Preconditions.AreForOneKey(request.Headers))
            return Problems.BadRequest(
                "A batch takes neither a condition nor an Idempotency-Key in its headers: give each operation its own "
                + "\"ifMatch\", \"ifNoneMatch\" and \"idempotencyKey\".");
        var type = MediaTypes.OfBody(request.ContentType);
        if (type.Problem is { } noType) return noType;
        if (type.Value != Value.Json)
            return Problems.UnsupportedType("A batch is JSON: send it with 'Content-Type: application/json'.");
        var age = Idempotency.AgeOf(request.Headers[Idempotency.AgeHeader]);
        if (age.Problem is { } noAge) return noAge;
        var operations = await ReadAsync(context);
        if (operations.Problem is { } problem) return problem;
        if (age.Value != 0) Repeat(operations.Value!, age.Value);
        Restrict(context, operations.Value!);
        var run = new BatchRun(context, store, clock, options.Value.MaxBatchAnswerBytes);
        var results = await run.RunAsync(operations.Value!);
        await BatchAnswer.SendAsync(context, results);
        return null;
    }

    /// <summary>The age of the batch is that of each change that has an idempotency key.</summary>
    private static void Repeat(Parsed<BatchItem>[] operations, long age)
    {
        foreach (ref var operation in operations.AsSpan())
            if (operation.Value is { Change: { Fingerprint: not 0 } change } valid)
                operation = valid with { Change = change with { Age = age } };
    }

    /// <summary>Each operation needs what it would need alone.</summary>
    private void Restrict(HttpContext context, Parsed<BatchItem>[] operations)
    {
        foreach (ref var operation in operations.AsSpan())
            if (operation.Value is { } valid
                && gate.Refuse(context, EndpointNeeds.OfKey(valid.Change is null, valid.Key.Text)) is { } refusal)
                operation = refusal;
    }

    private async ValueTask<Parsed<Parsed<BatchItem>[]>> ReadAsync(HttpContext context)
    {
        var limit = options.Value.MaxBatchBytes;
        var body = await RequestBody.ReadAsync(context, limit, () => Problems.BatchTooLong(limit));
        if (body.Problem is { } problem) return problem;
        using (body.Value)
            return JsonCharset.ProblemOf(context.Request.ContentType, body.Value!.Bytes) is { } notUtf8
                ? notUtf8
                : Parse(JsonText.WithoutMark(body.Value.Bytes));
    }

    private Parsed<Parsed<BatchItem>[]> Parse(ReadOnlySpan<byte> body)
    {
        var parts = BatchBody.Parse(body, options.Value.MaxBatchOperations);
        if (parts.Problem is { } problem) return problem;
        var operations = new Parsed<BatchItem>[parts.Value!.Count];
        for (var i = 0; i < operations.Length; i++)
            operations[i] = BatchItem.Parse(body[parts.Value[i]], names, ids, options.Value.MaxValueBytes);
        return operations;
    }
}
