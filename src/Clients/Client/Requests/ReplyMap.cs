using System.Text.Json;
using OrleansKv.Client.Retrying;

namespace OrleansKv.Client;

/// <summary>Maps the answer to one request to its result; <see cref="BatchResults"/> maps those in a batch.</summary>
internal static class ReplyMap
{
    /// <exception cref="RequestRefusedException">The request was rejected.</exception>
    public static ReadResult Read(RetryResult<KvReply> ended) => ended switch
    {
        RetryResult<KvReply>.Answered(var reply, _) => Read(reply),
        _ => new ReadResult.Unavailable(ended.WhyNot),
    };

    /// <exception cref="RequestRefusedException">The request was rejected.</exception>
    public static WriteResult Write(RetryResult<KvReply> ended, OperationInfo operation) =>
        ended is RetryResult<KvReply>.Answered(var reply, _) ? Write(reply, operation) : ended.Unanswered;

    /// <exception cref="RequestRefusedException">The request was rejected.</exception>
    public static WriteResult Pushed(RetryResult<KvReply> ended)
    {
        if (ended is not RetryResult<KvReply>.Answered({ Succeeded: true } reply, _))
            return Write(ended, OperationTable.Put);
        using var answer = JsonDocument.Parse(reply.Body);
        return new WriteResult.Committed(0, true, answer.RootElement.GetProperty("position").GetInt64());
    }

    /// <summary>The result of a change whose answer is not a success, alone or in a batch.</summary>
    /// <returns>Null if the request was rejected.</returns>
    public static WriteResult? Failure(int status, string? type, long? revision, string reason) =>
        status == 404 && type != "reserved" ? new WriteResult.ConditionFailed(null)
        : ResultTable.FromHttp(status, type) is { } outcome ? outcome.ToResult(revision, reason)
        : status >= 500 ? new WriteResult.Unknown(reason) // an internal error: it is unknown how far the change got
        : null;

    /// <summary>The body of an answer, which must be a success.</summary>
    /// <exception cref="StoreUnavailableException">No node answered in time.</exception>
    /// <exception cref="RequestRefusedException">The request was rejected.</exception>
    public static ReadOnlyMemory<byte> Body(RetryResult<KvReply> ended) => ended switch
    {
        RetryResult<KvReply>.Answered({ Succeeded: true } reply, _) => reply.Body,
        RetryResult<KvReply>.Answered({ Status: >= 500 } reply, _) => throw new StoreUnavailableException($"{reply}"),
        RetryResult<KvReply>.Answered(var reply, _) => throw ProblemText.Refusal(reply),
        _ => throw new StoreUnavailableException(ended.WhyNot),
    };

    private static ReadResult Read(KvReply reply) => reply.Status switch
    {
        200 => new ReadResult.Found(
            new(reply.Body, reply.ContentType ?? Value.Binary), reply.Revision ?? 0, reply.ExpiresAt,
            Confirmed: reply.Revision is not null)
        {
            StoreTime = reply.StoreTime,
        },
        404 when ProblemText.TypeOf(reply.Body) != "reserved" => new ReadResult.Absent(),
        >= 500 => new ReadResult.Unavailable($"{reply}"),
        _ => throw ProblemText.Refusal(reply),
    };

    private static WriteResult Write(KvReply reply, OperationInfo operation)
    {
        if (reply.Status == 204) return new WriteResult.Committed(reply.Revision ?? 0, false);
        if (!reply.Succeeded)
            return Failure(reply.Status, ProblemText.TypeOf(reply.Body), reply.Revision, $"{reply}")
                ?? throw ProblemText.Refusal(reply);
        // The revision is that of the body, because a proxy may drop the ETag.
        using var document = JsonDocument.Parse(reply.Body, ValueJson.Deep);
        return ResultJson.Read(document.RootElement, operation, isCreated: reply.Status == 201);
    }
}
