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
            switch (await store.BeginClearAsync(maxWait, cancellation).ConfigureAwait(false))
            {
                case Attempt<WriteResult>.Answered(WriteResult.Committed begun, _):
                    _epoch = begun.Revision;
                    break;
                case Attempt<WriteResult>.Lost(var reason, _): // nothing was deleted yet
                    return new Attempt<WriteResult>.Busy(reason, null);
                case var failed:
                    return failed;
            }
        var left = maxWait - time.GetElapsedTime(start);
        return left > RetryPolicy.ReserveOf(maxWait)
            ? await store.ClearEpochAsync(_epoch.Value, left, cancellation).ConfigureAwait(false)
            : new Attempt<WriteResult>.Busy("no time was left", null);
    }
}
