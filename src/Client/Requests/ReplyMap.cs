using System.Text.Json;
using OrleansKv.Client.Retrying;

namespace OrleansKv.Client;

/// <summary>Maps the answer to one request to its result; <see cref="BatchResults"/> maps those in a batch.</summary>
internal static class ReplyMap
{
    /// <exception cref="RequestRefusedException">The request was rejected.</exception>
    public static ReadResult Read(RetryResult<KvReply> ending) => ending switch
    {
        RetryResult<KvReply>.Answered(var reply, _) => Read(reply),
        _ => new ReadResult.Unavailable(ending.WhyNot),
    };

    /// <exception cref="RequestRefusedException">The request was rejected.</exception>
    public static WriteResult Write(RetryResult<KvReply> ending) => ending switch
    {
        RetryResult<KvReply>.Answered(var reply, _) => Write(reply),
        RetryResult<KvReply>.Unavailable => new WriteResult.NotApplied(ending.WhyNot),
        _ => new WriteResult.Unknown(ending.WhyNot),
    };

    /// <summary>Whether the store has lost the id of the change, so that it must not be repeated.</summary>
    public static bool IsForgotten(string? type) => type == "outcome-forgotten";

    public static WriteResult Uncountable(string? type, long? revision) => type == "overflow"
        ? new WriteResult.Overflow(revision)
        : new WriteResult.NotANumber(revision ?? 0);

    /// <summary>The sum of an increment, or the expiry that a touch has set.</summary>
    public static long? NumberIn(JsonElement result) =>
        result.TryGetProperty("value"u8, out var sum) && sum.TryGetInt64(out var number)
            ? number
            : ValueEncoding.ExpiryOf(result)?.ToUnixTimeMilliseconds();

    /// <summary>The answer to a touch has no expiry if the key never expires.</summary>
    public static WriteResult OfTouch(WriteResult result) =>
        result is WriteResult.Committed { Number: null } never ? never with { Number = 0 } : result;

    /// <summary>The body of an answer, which must be a success.</summary>
    /// <exception cref="StoreUnavailableException">No node answered in time.</exception>
    /// <exception cref="RequestRefusedException">The request was rejected.</exception>
    public static ReadOnlyMemory<byte> Body(RetryResult<KvReply> ending) => ending switch
    {
        RetryResult<KvReply>.Answered({ Succeeded: true } reply, _) => reply.Body,
        RetryResult<KvReply>.Answered({ Status: >= 500 } reply, _) => throw new StoreUnavailableException($"{reply}"),
        RetryResult<KvReply>.Answered(var reply, _) => throw ProblemText.Refusal(reply),
        _ => throw new StoreUnavailableException(ending.WhyNot),
    };

    private static ReadResult Read(KvReply reply) => reply.Status switch
    {
        200 => new ReadResult.Found(
            new(reply.Body, reply.ContentType ?? Value.Binary), reply.Revision ?? 0, reply.ExpiresAt,
            Confirmed: reply.Revision is not null),
        404 when !IsReserved(reply) => new ReadResult.Absent(),
        >= 500 => new ReadResult.Unavailable($"{reply}"),
        _ => throw ProblemText.Refusal(reply),
    };

    private static WriteResult Write(KvReply reply) => reply.Status switch
    {
        200 or 201 => Committed(reply),
        204 => new WriteResult.Committed(reply.Revision ?? 0, false),
        404 when !IsReserved(reply) => new WriteResult.ConditionFailed(null),
        409 => Uncountable(ProblemText.TypeOf(reply.Body), reply.Revision),
        412 => new WriteResult.ConditionFailed(reply.Revision),
        422 => new WriteResult.IdempotencyMismatch(),
        507 => new WriteResult.InsufficientStorage(ProblemText.Describe(reply)),
        // An internal error: it is unknown how far the change got.
        >= 500 => new WriteResult.Unknown($"{reply}") { IsForgotten = IsForgotten(ProblemText.TypeOf(reply.Body)) },
        _ => throw ProblemText.Refusal(reply),
    };

    private static bool IsReserved(KvReply reply) => ProblemText.TypeOf(reply.Body) == "reserved";

    /// <summary>The revision is that of the body, because a proxy may drop the ETag.</summary>
    private static WriteResult.Committed Committed(KvReply reply)
    {
        using var document = JsonDocument.Parse(reply.Body);
        var result = document.RootElement;
        return new(result.GetProperty("revision"u8).GetInt64(), reply.Status == 201, NumberIn(result));
    }
}
