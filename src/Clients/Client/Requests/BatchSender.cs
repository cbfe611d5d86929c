using OrleansKv.Client.Retrying;

namespace OrleansKv.Client;

/// <summary>
/// Sends a batch, in smaller requests if a proxy refuses its size. A batch is not atomic, and its parts are sent in
/// order, so the results are the same.
/// </summary>
internal sealed class BatchSender(Func<KvRequest, Task<RetryResult<KvReply>>> send)
{
    /// <exception cref="RequestRefusedException">A node rejected the batch as a whole.</exception>
    public async Task<IReadOnlyList<BatchResult>> ResultsAsync(PreparedOperation[] operations)
    {
        var results = new List<BatchResult>(operations.Length);
        await SendAsync(operations, (part, ended) =>
        {
            try
            {
                results.AddRange(BatchResults.Of(part, ended));
            }
            catch (RequestRefusedException e) when (results.Count > 0) // earlier parts may have been applied
            {
                results.AddRange(part.Select(_ => new BatchResult.Refused(e)));
            }
        }).ConfigureAwait(false);
        return results;
    }

    /// <param name="ended">Gets each part and how its request ended, before the next part is sent.</param>
    public async Task SendAsync(PreparedOperation[] operations, Action<PreparedOperation[], RetryResult<KvReply>> ended)
    {
        var end = await send(BatchRequest.Request(operations)).ConfigureAwait(false);
        if (end is not RetryResult<KvReply>.Answered(var reply, _) || !ProxyLimit.RefusedBody(reply))
        {
            ended(operations, end);
        }
        else if (operations is [var only])
        {
            // Try a single-key request. It is smaller, because the value needs neither base64 nor escapes.
            if (only.Change is { Value: { } value, Expiry.IsNone: true } && KeyRequests.FitsHeader(value.ContentType))
                end = await send(KeyRequests.Change(only)).ConfigureAwait(false);
            ended(operations, AsBatch(end));
        }
        else
        {
            await SendAsync(operations[..(operations.Length / 2)], ended).ConfigureAwait(false);
            await SendAsync(operations[(operations.Length / 2)..], ended).ConfigureAwait(false);
        }
    }

    /// <summary>Converts the response to a single operation into a batch response with one result.</summary>
    private static RetryResult<KvReply> AsBatch(RetryResult<KvReply> alone)
    {
        if (alone is not RetryResult<KvReply>.Answered(var reply, _)) return alone;
        using var answer = BatchResults.Parse(reply.Body);
        var body = BatchRequest.Body(json =>
        {
            json.WriteStartArray("results"u8);
            json.WriteStartObject();
            json.WriteNumber("status"u8, reply.Status);
            foreach (var member in answer.RootElement.EnumerateObject())
                if (!member.NameEquals("status"u8)) member.WriteTo(json);
            if (reply is { Succeeded: false, Revision: { } current }) json.WriteNumber("revision"u8, current);
            json.WriteEndObject();
            json.WriteEndArray();
        });
        return new RetryResult<KvReply>.Answered(reply with { Status = 200, Body = body });
    }
}
