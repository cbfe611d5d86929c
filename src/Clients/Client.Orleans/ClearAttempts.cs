using OrleansKv.Client.Retrying;

namespace OrleansKv.Client;

/// <summary>
/// Makes the attempts of one clear idempotent. The first reads the current clear epoch, and every attempt clears only
/// that epoch. So a retry, whether by this client or by Orleans after a broken connection, never deletes keys written
/// after the clear.
/// </summary>
internal sealed class ClearAttempts(GrainAttempts store, TimeProvider time)
{
    private long? _epoch;

    public async Task<Attempt<WriteResult>> NextAsync(TimeSpan maxWait, CancellationToken cancellation)
    {
        var start = time.GetTimestamp();
        if (_epoch is null)
            switch (await store.FindEpochAsync(maxWait, cancellation).ConfigureAwait(false))
            {
                case Attempt<long?>.Answered(null, _):
                    return await OnceAsync(maxWait, cancellation).ConfigureAwait(false);
                case Attempt<long?>.Answered(var epoch, _):
                    _epoch = epoch;
                    break;
                case Attempt<long?>.Refused(var reason):
                    return new Attempt<WriteResult>.Refused(reason);
                case Attempt<long?>.Busy(var reason, _):
                    return new Attempt<WriteResult>.Busy(reason, null);
                case Attempt<long?>.Lost(var reason, _): // nothing was deleted yet
                    return new Attempt<WriteResult>.Busy(reason, null);
            }
        var left = maxWait - time.GetElapsedTime(start);
        return left > RetryPolicy.ReserveOf(maxWait)
            ? await store.ClearEpochAsync(_epoch!.Value, left, cancellation).ConfigureAwait(false)
            : new Attempt<WriteResult>.Busy("no time was left", null);
    }

    /// <summary>
    /// Clears without an epoch, for an older node. A retry would be unsafe, so an unknown outcome is final.
    /// </summary>
    private async Task<Attempt<WriteResult>> OnceAsync(TimeSpan maxWait, CancellationToken cancellation)
    {
        var end = await store.ClearAsync(maxWait, cancellation).ConfigureAwait(false);
        return end is Attempt<WriteResult>.Lost(var reason, _)
            ? new Attempt<WriteResult>.Answered(new WriteResult.Unknown(reason), true)
            : end;
    }
}
