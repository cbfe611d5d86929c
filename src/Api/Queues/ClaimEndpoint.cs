using System.Globalization;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Hosting;
using OrleansKv.Api.Security;

namespace OrleansKv.Api.Queues;

/// <summary>POST /_/claim: leases the next due job of a queue to a worker, and may wait for one.</summary>
internal sealed class ClaimEndpoint(StoreEngine engine, Gate gate, IHostApplicationLifetime life)
{
    public async ValueTask<Problem?> AnswerAsync(ApiRequest request)
    {
        var parsed = Parse(request);
        if (parsed.Problem is { } problem) return problem;
        if (await QueueParameters.UnwantedBodyAsync(request) is { } unwanted) return unwanted;
        var claim = parsed.Value!;
        using var stop = claim.Wait == TimeSpan.Zero ? null : CancellationTokenSource.CreateLinkedTokenSource(
            request.Aborted, life.ApplicationStopping, gate.KeepChecking(request, claim.Queue));
        Result<ClaimOutcome> ended;
        try
        {
            ended = await engine.ClaimAsync(request.Caller, claim, JsonBody.BytesOf, stop?.Token ?? request.Aborted);
        }
        catch (OperationCanceledException) when (!request.Aborted.IsCancellationRequested)
        {
            ended = new ClaimOutcome(new Outcome.NotApplied("The node is stopping, or the token was revoked."));
        }
        if (ended.Refusal is { } refusal) return Problems.Of(refusal);
        if (ended.Value.Failure is { } failure) return ResultMap.ProblemOf(failure);
        if (ended.Value.Job is { } job)
            return await JsonBody.SendObjectAsync(request.Context, json => QueueJson.Write(json, job));
        request.Context.Response.StatusCode = StatusCodes.Status204NoContent;
        return null;
    }

    private static Parsed<ClaimRequest> Parse(ApiRequest request)
    {
        var query = request.Query;
        var queue = QueueParameters.QueueOf(query);
        var (lease, wait) = (Seconds.Of(query, "lease"), Seconds.Of(query, "wait"));
        var (attempts, idempotency) = (AttemptsOf(query), IdempotencyHeaders.Of(request.Headers, query));
        if ((queue.Problem ?? lease.Problem ?? wait.Problem ?? attempts.Problem ?? idempotency.Problem) is { } problem)
            return problem;
        return new ClaimRequest(
            queue.Value!, lease.Value ?? QueueLimits.DefaultLease, wait.Value ?? TimeSpan.Zero, attempts.Value)
        {
            IdempotencyKey = idempotency.Value?.Text,
            MayBeRetry = idempotency.Value is { KeepsReceipt: true } or { Age.Ticks: > 0 },
        };
    }

    private static Parsed<int> AttemptsOf(QueryText query)
    {
        var given = query.Find("maxAttempts");
        if (given.Problem is { } problem) return problem;
        if (given.Value is not { } text) return QueueLimits.DefaultAttempts;
        return int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var number)
            ? number
            : Problems.BadRequest("The query parameter 'maxAttempts' must be a whole number, such as 5.");
    }
}
