using System.Text.Json;
using OrleansKv.Client.Retrying;

namespace OrleansKv.Client;

/// <summary>The request and the answer of POST /_/txn.</summary>
internal static class TransactionRequests
{
    /// <param name="idempotencyKey">The idempotency key for all attempts; null if the transaction only reads.</param>
    public static KvRequest Request(ReadOnlyMemory<byte> body, string? idempotencyKey) => new(HttpMethod.Post, "/_/txn")
    {
        Body = body,
        ContentType = Value.Json,
        IdempotencyKey = idempotencyKey,
        NeedsNoReceipt = true,
        RepeatedAs = idempotencyKey is null ? Repetition.Read : Repetition.InWindow,
    };

    /// <exception cref="ArgumentException">A value of the type application/json is not JSON.</exception>
    public static KvRequest Request(PreparedTransaction transaction) =>
        Request(BatchRequest.Body(json => Write(json, transaction)), transaction.IdempotencyKey) with
        {
            NeedsNoReceipt = !transaction.KeepsReceipt,
        };

    /// <exception cref="RequestRefusedException">The transaction was rejected.</exception>
    public static TransactionResult Read(PreparedTransaction transaction, RetryResult<KvReply> ended)
    {
        if (ended is not RetryResult<KvReply>.Answered(var reply, _)) return transaction.Failed(ended.Unanswered);
        using var document = BatchResults.Parse(reply.Body);
        var answer = document.RootElement;
        if (!reply.Succeeded) return Failure(transaction, reply, answer);
        var succeeded = answer.GetProperty("succeeded"u8).GetBoolean();
        BatchResult[] results =
        [
            .. (succeeded ? transaction.Then : transaction.Else)
                .Zip(BatchResults.ResultsIn(document), (operation, result) => BatchResults.Of(operation, result, null)),
        ];
        return transaction.OrUnknown(new(new WriteResult.Committed(0, false), succeeded, results), reply.Lost);
    }

    private static TransactionResult Failure(PreparedTransaction transaction, KvReply reply, JsonElement problem)
    {
        var revision = problem.TryGetProperty("revision"u8, out var given) ? given.GetInt64() : (long?)null;
        var outcome = ReplyMap.Failure(reply.Status, ProblemText.TypeOf(reply.Body), revision, $"{reply}")
            ?? throw ProblemText.Refusal(reply);
        return problem.TryGetProperty("index"u8, out var index)
            ? transaction.Failed(outcome, index.GetInt32(), ValueJson.Text(problem, "list") == "then")
            : transaction.Failed(outcome);
    }

    private static void Write(Utf8JsonWriter json, PreparedTransaction transaction)
    {
        json.WriteStartArray("if"u8);
        foreach (var (key, condition) in transaction.If)
        {
            json.WriteStartObject();
            json.WriteString("key"u8, key.Text);
            BatchRequest.WriteCondition(json, condition);
            json.WriteEndObject();
        }
        json.WriteEndArray();
        BatchRequest.WriteList(json, "then", transaction.Then, isBatch: false);
        BatchRequest.WriteList(json, "else", transaction.Else, isBatch: false);
    }
}
