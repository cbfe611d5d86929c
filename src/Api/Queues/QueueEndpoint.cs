using OrleansKv.Api.Listing;

namespace OrleansKv.Api.Queues;

/// <summary>Handles GET /_/queue and GET /_/dead, which show a queue's status and its dead letters.</summary>
internal sealed class QueueEndpoint(StoreEngine engine)
{
    public async ValueTask<Problem?> StatusAsync(ApiRequest request)
    {
        var queue = QueueParameters.QueueOf(request.Query);
        if (queue.Problem is { } problem) return problem;
        var status = await engine.QueueStatusAsync(request.Caller, queue.Value!, request.Aborted);
        return status.Refusal is { } refusal
            ? Problems.Of(refusal)
            : await JsonBody.SendObjectAsync(request.Context, json => QueueJson.Write(json, status.Value));
    }

    public async ValueTask<Problem?> DeadLettersAsync(ApiRequest request)
    {
        var (query, queue) = (request.Query, QueueParameters.QueueOf(request.Query));
        var (after, limit) = (ListRequest.AfterOf(query.Find("cursor")), ListRequest.LimitOf(query.Find("limit")));
        if ((queue.Problem ?? after.Problem ?? limit.Problem) is { } problem) return problem;
        var listed = await engine.ListDeadLettersAsync(
            request.Caller, queue.Value!, after.Value, limit.Value, JsonBody.BytesOf, request.Aborted);
        if (listed.Refusal is { } refusal) return Problems.Of(refusal);
        var page = listed.Value with { Cursor = listed.Value.Cursor is { } cursor ? Cursor.Of(cursor) : null };
        return await JsonBody.SendObjectAsync(request.Context, json => QueueJson.Write(json, page));
    }
}
