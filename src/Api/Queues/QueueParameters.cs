namespace OrleansKv.Api.Queues;

/// <summary>Reads the input that the requests about queues have in common.</summary>
internal static class QueueParameters
{
    public static Parsed<string> QueueOf(QueryText query)
    {
        var prefix = query.Find("prefix");
        if (prefix.Problem is { } problem) return problem;
        if (prefix.Value is not { } queue) return Problems.BadRequest("Name the queue, as in ?prefix=jobs/.");
        return JobKey.ProblemOfQueue(queue) is { } invalid ? Problems.BadRequest(invalid) : queue;
    }

    /// <returns>The error if the request has a body; otherwise null.</returns>
    public static ValueTask<Problem?> UnwantedBodyAsync(ApiRequest request) => RequestBody.UnwantedAsync(
        request.Context, $"POST /{request.Route.Path} takes no body: send its parameters in the query.");
}
