namespace OrleansKv.Engine;

/// <summary>
/// The tokens as this node has read them last. A request costs no read; a revoked token is refused after <see
/// cref="MaxAge"/> at most, on every node.
/// </summary>
public sealed class TokenCache(ISystemStore store, TimeProvider time)
{
    /// <summary>A table that is older is read again while it is still used.</summary>
    public static readonly TimeSpan RefreshAge = TimeSpan.FromSeconds(5);

    /// <summary>A table that is older is not used: if no majority answers, no token can be checked.</summary>
    public static readonly TimeSpan MaxAge = TimeSpan.FromSeconds(10);

    /// <summary>For an unknown token the table is read again, but not more often than this.</summary>
    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(1);

    private readonly Lock _gate = new();
    private volatile Snapshot? _snapshot;
    private Task<Snapshot?>? _reading;

    public async ValueTask<Result<AccessToken>> FindAsync(string secret)
    {
        var known = _snapshot;
        if (known is null || AgeOf(known) > MaxAge) known = await ReadAsync(RefreshAge);
        else if (AgeOf(known) > RefreshAge) _ = ReadAsync(RefreshAge);
        if (known is null) return new Refusal.TokensUnknown();
        if (known.Table.Find(secret) is { } token) return token;
        // It may have been created a moment ago, at another node.
        if (AgeOf(known) > Pause) known = await ReadAsync(Pause) ?? known;
        return known.Table.Find(secret) is { } created ? created : new Refusal.WrongToken();
    }

    /// <summary>The next request sees what was just changed at this node.</summary>
    public void Forget()
    {
        lock (_gate) (_snapshot, _reading) = (null, null);
    }

    private TimeSpan AgeOf(Snapshot snapshot) => time.GetElapsedTime(snapshot.Began);

    /// <summary>One read at a time, whatever the number of requests.</summary>
    /// <param name="enough">A table of this age need not be read again: another request may just have done it.</param>
    private Task<Snapshot?> ReadAsync(TimeSpan enough)
    {
        lock (_gate)
        {
            if (_snapshot is { } known && AgeOf(known) <= enough) return Task.FromResult<Snapshot?>(known);
            if (_reading is { IsCompleted: false } running) return running;
            var next = new TaskCompletionSource<Snapshot?>(TaskCreationOptions.RunContinuationsAsynchronously);
            _ = CompleteAsync(_reading = next.Task, next);
            return next.Task;
        }
    }

    private async Task CompleteAsync(Task<Snapshot?> self, TaskCompletionSource<Snapshot?> next)
    {
        await Task.Yield(); // not under the lock
        try
        {
            var snapshot = await ReadOnceAsync();
            lock (_gate)
                if (_reading == self && snapshot is not null)
                    _snapshot = snapshot;
            next.SetResult(snapshot);
        }
        catch (Exception e)
        {
            next.SetException(e);
        }
    }

    private async Task<Snapshot?> ReadOnceAsync()
    {
        var began = time.GetTimestamp();
        var found = await store.GetAsync(TokenTable.Name, CancellationToken.None);
        return found is ReadResult.Unavailable ? null : new(TokenTable.Of(found), began);
    }

    /// <param name="Began">When the read began: it shows everything that was changed before.</param>
    private sealed record Snapshot(TokenTable Table, long Began);
}
