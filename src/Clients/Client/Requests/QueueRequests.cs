using System.Text.Json;
using OrleansKv.Client.Retrying;

namespace OrleansKv.Client;

/// <summary>The HTTP requests about reliable queues, and their answers.</summary>
internal static class QueueRequests
{
    public static KvRequest Claim(ClaimRequest claim) => new(
        HttpMethod.Post,
        $"/_/claim?{Prefix(claim.Queue)}&lease={KvRequest.Seconds(claim.Lease)}&maxAttempts={claim.MaxAttempts}")
    {
        Wait = claim.Wait,
        IdempotencyKey = claim.IdempotencyKey,
        NeedsNoReceipt = !claim.MayBeRetry,
        RepeatedAs = claim.AsOperation().Repetition,
    };

    /// <returns>Null if no job was due.</returns>
    /// <exception cref="KeyValueException">The claim failed, or its outcome is unknown.</exception>
    public static ClaimedJob? ReadClaim(string queue, RetryResult<KvReply> ended) => ended switch
    {
        RetryResult<KvReply>.Answered({ Status: 204 }, _) => null,
        RetryResult<KvReply>.Answered({ Succeeded: true }, _) => Read(ended, QueueJson.ReadJob),
        _ => throw QueueCalls.ExceptionOf(ReplyMap.Write(ended, OperationTable.Put), queue),
    };

    public static KvRequest Change(JobChange change)
    {
        var (job, seconds) = (change.Job, KvRequest.Seconds(change.Duration));
        var target = change.HasReceipt
            ? $"receipt={job.Receipt}"
            : $"{Prefix(job.Queue)}&id={Uri.EscapeDataString(job.Id)}";
        var path = change.Action switch
        {
            JobAction.Ack => $"/_/ack?{target}",
            JobAction.Nack => $"/_/nack?{target}&delay={seconds}",
            JobAction.Extend => $"/_/extend?{target}&lease={seconds}",
            JobAction.RetryDead => $"/_/dead/retry?{target}",
            _ => $"/_/dead?{target}",
        };
        return new(change.Action == JobAction.DeleteDead ? HttpMethod.Delete : HttpMethod.Post, path)
        {
            IdempotencyKey = change.IdempotencyKey,
            RepeatedAs = change.AsOperation().Repetition,
            IsForOneKey = true,
        };
    }

    public static KvRequest Status(string queue) => new(HttpMethod.Get, $"/_/queue?{Prefix(queue)}");

    public static KvRequest DeadLetters(string queue, string? cursor) => new(
        HttpMethod.Get, $"/_/dead?{Prefix(queue)}&limit={Limits.PageKeys}&cursor={Uri.EscapeDataString(cursor ?? "")}");

    /// <inheritdoc cref="ReplyMap.Body" path="/exception"/>
    public static T Read<T>(RetryResult<KvReply> ended, Func<JsonElement, T> read)
    {
        using var answer = JsonDocument.Parse(ReplyMap.Body(ended), ValueJson.Deep);
        return read(answer.RootElement);
    }

    private static string Prefix(string queue) => $"prefix={Uri.EscapeDataString(queue)}";
}
