namespace OrleansKv.Api.Batches;

/// <summary>
/// Handles POST /_/txn, which evaluates comparisons and then runs one of two lists of operations, atomically.
/// </summary>
internal sealed class TransactionEndpoint(StoreEngine engine)
{
    public async ValueTask<Problem?> AnswerAsync(ApiRequest request)
    {
        var (headers, query, caller) = (request.Headers, request.Query, request.Caller);
        var idempotency = IdempotencyHeaders.Of(headers, query);
        if (idempotency.Problem is { } noId) return noId;
        var body = await BatchBody.OfTransaction.ReadAsync<TransactionBody>(
            request.Context, engine.Options,
            (json, lists) => TransactionBody.Parse(json, lists, engine, request.CallerForParsing));
        if (body.Problem is { } problem) return problem;
        var received = engine.Time.GetUtcNow();
        var ended = await engine.TransactAsync(
            caller, body.Value!.ToRequest(idempotency.Value), JsonBody.BytesOf, request.Aborted);
        if (ended.Refusal is { } refusal) return Problems.Of(refusal);
        var outcome = ended.Value;
        var items = outcome.Succeeded ? body.Value.Then : body.Value.Else;
        if (outcome.Result is Outcome.Unknown && idempotency.Value is { Age.Ticks: 0 })
            IdempotencyHeaders.SayReceived(request.Context.Response, received.ToUnixTimeMilliseconds());
        if (outcome.Result is not Outcome.Committed) return ProblemOf(outcome, items);
        await SendAsync(request, outcome, items);
        return null;
    }

    private static Problem ProblemOf(TransactionOutcome outcome, BatchItem[] items)
    {
        if (outcome.RefusedAt is not { } at)
            return outcome.Result is Outcome.TooLong(var reason)
                ? Problems.TooLong("transaction") with { Detail = reason }
                : ResultMap.ProblemOf(outcome.Result)!;
        var (key, change) = items[at].Operation;
        var list = outcome.Succeeded ? "then" : "else";
        return items[at].Operation.Queue == QueueStep.Ack
            ? TransactionBody.At(ResultMap.StaleReceipt(), list, at)
            : TransactionBody.At(ResultMap.ProblemOf(outcome.Result, key, change!, items[at].Given)!, list, at, key);
    }

    private static ValueTask SendAsync(ApiRequest request, TransactionOutcome outcome, BatchItem[] items)
    {
        request.Context.Response.Headers.CacheControl = "no-cache";
        var body = JsonBody.Rent();
        var json = body.Writer;
        json.WriteStartObject();
        json.WriteBoolean("succeeded"u8, outcome.Succeeded);
        json.WriteStartArray("results"u8);
        foreach (var (item, result) in items.Zip(outcome.Results))
        {
            json.WriteStartObject();
            BatchAnswer.Write(json, item, result);
            json.WriteEndObject();
        }
        json.WriteEndArray();
        json.WriteEndObject();
        return body.SendAsync(request.Context);
    }
}
