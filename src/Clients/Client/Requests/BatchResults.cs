using System.Text.Json;
using OrleansKv.Client.Retrying;

namespace OrleansKv.Client;

/// <summary>Parses the response to POST /_/batch.</summary>
internal static class BatchResults
{
    /// <exception cref="RequestRefusedException">The batch as a whole was rejected.</exception>
    public static IReadOnlyList<BatchResult> Of(
        IReadOnlyList<PreparedOperation> operations, RetryResult<KvReply> ended)
    {
        if (ended is not RetryResult<KvReply>.Answered(var reply, _) || reply.Status >= 500)
            return [.. operations.Select(o => Unanswered(o, ended))];
        using var document = Parse(ReplyMap.Body(ended));
        return [.. operations.Zip(ResultsIn(document), (operation, result) => Of(operation, result, reply.Lost))];
    }

    /// <param name="answer">A node's answer, which has a result for each operation.</param>
    public static JsonDocument Parse(ReadOnlyMemory<byte> answer) => JsonDocument.Parse(answer, ValueJson.Deep);

    /// <summary>The results in an answer, in the order of the operations.</summary>
    public static JsonElement.ArrayEnumerator ResultsIn(JsonDocument answer) =>
        answer.RootElement.GetProperty("results"u8).EnumerateArray();

    /// <summary>Parses the result of one operation.</summary>
    /// <param name="lost">
    /// How the response to an earlier attempt was lost, or null. If one was lost, a refused change has an unknown
    /// outcome, because that attempt may have applied it.
    /// </param>
    public static BatchResult Of(PreparedOperation operation, JsonElement result, string? lost)
    {
        var status = result.GetProperty("status"u8).GetInt32();
        if (operation.Change is not { } change) return Read(status, result);
        if (lost is not null && status is < 200 or >= 300)
            return new BatchResult.Written(new WriteResult.Unknown(
                $"{lost}; the retry was refused: {Describe(result)}"));
        if (operation.Queue == QueueStep.Push && result.TryGetProperty("position"u8, out var position))
            return new BatchResult.Written(new WriteResult.Committed(0, true, position.GetInt64()));
        var written = status is 200 or 201 or 204
            ? ResultJson.Read(result, change.Operation, isCreated: status == 201)
            : ReplyMap.Failure(status, TypeOf(result), RevisionOf(result), Describe(result));
        return written is null ? Refusal(status, result) : new BatchResult.Written(written);
    }

    private static BatchResult Read(int status, JsonElement result) => status switch
    {
        200 => new BatchResult.Read(new ReadResult.Found(
            ValueJson.Read(result)!, RevisionOf(result) ?? 0, ValueJson.ExpiryOf(result))),
        404 when TypeOf(result) != "reserved" => new BatchResult.Read(new ReadResult.Absent()),
        410 => PreparedTransaction.ResultOf(),
        429 or >= 500 => new BatchResult.Read(new ReadResult.Unavailable(Describe(result))),
        _ => Refusal(status, result),
    };

    /// <summary>Returns the result of one operation in a batch that failed as a whole.</summary>
    private static BatchResult Unanswered(PreparedOperation operation, RetryResult<KvReply> ended) =>
        operation.Change is { } change
            ? new BatchResult.Written(ReplyMap.Write(ended, change.Operation))
            : new BatchResult.Read(ReplyMap.Read(ended));

    private static BatchResult.Refused Refusal(int status, JsonElement result) =>
        new(new RequestRefusedException(status, TypeOf(result), Describe(result)));

    private static string? TypeOf(JsonElement result) =>
        ProblemText.ShortType(ValueJson.Text(result, "type")) ?? ValueJson.Text(result, "type");

    private static string Describe(JsonElement result) =>
        ValueJson.Text(result, "detail") ?? ValueJson.Text(result, "title") ?? "no reason given";

    private static long? RevisionOf(JsonElement result) =>
        result.TryGetProperty("revision"u8, out var revision) ? revision.GetInt64() : null;
}
