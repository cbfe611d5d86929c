using Microsoft.AspNetCore.Http;

namespace OrleansKv.Api.Queues;

/// <summary>
/// Changes one job: POST /_/ack, /_/nack and /_/extend by its receipt, and POST /_/dead/retry and DELETE /_/dead by the
/// id of its dead letter.
/// </summary>
internal sealed class JobEndpoint(StoreEngine engine)
{
    public Func<ApiRequest, ValueTask<Problem?>> For(JobAction action) => request => AnswerAsync(request, action);

    private async ValueTask<Problem?> AnswerAsync(ApiRequest request, JobAction action)
    {
        var query = request.Query;
        var job = action is JobAction.RetryDead or JobAction.DeleteDead ? DeadLetterOf(query) : ClaimOf(query);
        var duration = Seconds.Of(query, action == JobAction.Extend ? "lease" : "delay");
        var idempotency = IdempotencyHeaders.Of(request.Headers, query);
        if ((job.Problem ?? duration.Problem ?? idempotency.Problem) is { } problem) return problem;
        if (action != JobAction.DeleteDead && await QueueParameters.UnwantedBodyAsync(request) is { } unwanted)
            return unwanted;
        var usual = action == JobAction.Extend ? QueueLimits.DefaultLease : TimeSpan.Zero;
        var change = new JobChange(action, job.Value!, duration.Value ?? usual)
        {
            IdempotencyKey = idempotency.Value?.Text,
        };
        var ended = await engine.ChangeJobAsync(request.Caller, change, request.Aborted);
        return ended.Value is not Outcome.ConditionFailed
            ? ResultMap.Answer(request.Context, ended, StatusCodes.Status204NoContent)
            : change.HasReceipt ? ResultMap.StaleReceipt() : Problems.NoSuchDeadLetter();
    }

    private static Parsed<JobKey> ClaimOf(QueryText query)
    {
        var receipt = query.Find("receipt");
        if (receipt.Problem is { } problem) return problem;
        if (receipt.Value is not { } text) return Problems.BadRequest("Send the receipt of the claim, as ?receipt=.");
        return JobKey.FromReceipt(text) is { } job ? job : Problems.BadRequest(JobKey.BadReceipt);
    }

    private static Parsed<JobKey> DeadLetterOf(QueryText query)
    {
        var (queue, id) = (QueueParameters.QueueOf(query), query.Find("id"));
        if ((queue.Problem ?? id.Problem) is { } problem) return problem;
        if (id.Value is not { } text) return Problems.BadRequest("Send the id of the dead letter, as ?id=.");
        return JobKey.OfDeadLetter(queue.Value!, text) is { } job ? job : Problems.BadRequest(JobKey.BadId);
    }
}
