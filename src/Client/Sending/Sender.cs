using OrleansKv.Client.Retrying;

namespace OrleansKv.Client;

/// <summary>Sends a request and retries it, for the client and the command line.</summary>
internal sealed class Sender(RetryLoop<Server> loop, Attempts attempts) : IDisposable
{
    public Attempts Attempts => attempts;

    /// <param name="later">The servers of the rounds after the first; null: the same.</param>
    /// <param name="isLost">Whether to give up on a silent server early; null: never.</param>
    public async Task<RetryResult<KvReply>> SendAsync(
        string name, IReadOnlyList<Server> servers, KvRequest request, TimeSpan? deadline,
        CancellationToken cancellation, Func<IReadOnlyList<Server>>? later = null, Func<Server, bool>? isLost = null)
    {
        if (request.Repetition == Repetition.Never) isLost = null;
        var age = new RepeatAge(attempts.Time);
        var ending = await loop.RunAsync<KvReply>(
            new(name, request.Repetition, deadline), servers,
            (server, maxWait, stop) => request.Repetition == Repetition.Read
                ? attempts.TryAsync(server, request, maxWait, stop, isLost)
                : age.TryAsync(since => attempts.TryAsync(
                    server, request with { Age = since, Received = age.Received }, maxWait, stop, isLost)),
            cancellation, later).ConfigureAwait(false);
        return ending is RetryResult<KvReply>.Answered(var reply, { } lost)
            ? new RetryResult<KvReply>.Answered(reply with { Lost = lost })
            : ending;
    }

    public void Dispose() => attempts.Dispose();
}
