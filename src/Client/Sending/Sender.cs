using OrleansKv.Client.Retrying;

namespace OrleansKv.Client;

/// <summary>Sends a request and retries it, for the client and the command line.</summary>
internal sealed class Sender(RetryLoop<Server> loop, Attempts attempts) : IDisposable
{
    public Attempts Attempts => attempts;

    public async Task<RetryResult<KvReply>> SendAsync(
        string name, IReadOnlyList<Server> servers, KvRequest request, TimeSpan? deadline,
        CancellationToken cancellation)
    {
        var age = new RepeatAge(attempts.Time);
        var ending = await loop.RunAsync<KvReply>(
            new(name, request.Repetition, deadline), servers,
            (server, maxWait, stop) => request.Repetition == Repetition.Read
                ? attempts.TryAsync(server, request, maxWait, stop)
                : age.TryAsync(since => attempts.TryAsync(
                    server, request with { Age = since, Received = age.Received }, maxWait, stop)),
            cancellation).ConfigureAwait(false);
        return ending is RetryResult<KvReply>.Answered(var reply, { } lost)
            ? new RetryResult<KvReply>.Answered(reply with { Lost = lost })
            : ending;
    }

    public void Dispose() => attempts.Dispose();
}
