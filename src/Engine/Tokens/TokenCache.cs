namespace OrleansKv.Engine;

/// <summary>
/// This node's cached copy of the token table, which saves a read for each request. Every node refuses a revoked token
/// within <see cref="MaxAge"/>.
/// </summary>
internal sealed class TokenCache(ISystemStore store, TimeProvider time)
{
    /// <summary>
    /// The age after which the cached table is refreshed in the background, while requests still use it.
    /// </summary>
    public static readonly TimeSpan RefreshAge = TimeSpan.FromSeconds(5);

    /// <summary>
    /// The age after which the cached table is no longer used. If no majority answers then, no token can be checked.
    /// </summary>
    public static readonly TimeSpan MaxAge = TimeSpan.FromSeconds(10);

    /// <summary>The minimum time between reads of the table that are caused by unknown tokens.</summary>
    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(1);

    private readonly Lock _gate = new();
    private volatile Snapshot? _snapshot;
    private Task<Snapshot?>? _reading;

    public async ValueTask<Result<AccessToken>> FindAsync(string secret)
    {
        var known = _snapshot;
        if (known is null || AgeOf(known) > MaxAge) known = await ReadAsync(RefreshAge);
        else if (AgeOf(known) > RefreshAge) _ = ReadAsync(RefreshAge);
        if (known is null) return new Refusal.TokensUnavailable();
        if (known.Table.Find(secret) is { } token) return token;
        // It may have been created a moment ago, at another node.
        if (AgeOf(known) > Pause) known = await ReadAsync(Pause) ?? known;
        return known.Table.Find(secret) is { } created ? created : new Refusal.WrongToken();
    }

    /// <summary>Drops the cached table, so that the next request sees a change just made at this node.</summary>
    public void Forget()
    {
        lock (_gate) (_snapshot, _reading) = (null, null);
    }

    private TimeSpan AgeOf(Snapshot snapshot) => time.GetElapsedTime(snapshot.Began);

    /// <summary>Reads the token table. Concurrent requests share one read.</summary>
    /// <param name="enough">
    /// The age up to which the cached table is returned instead, since another request may just have refreshed it.
    /// </param>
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

    /// <summary>A cached copy of the token table.</summary>
    /// <param name="Began">When the read began. The copy includes every earlier change.</param>
    private sealed record Snapshot(TokenTable Table, long Began);
}
