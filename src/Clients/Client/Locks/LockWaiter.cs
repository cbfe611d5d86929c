namespace OrleansKv.Client;

/// <summary>
/// Acquires a lock for one call. Each waiter writes a key, its place in the queue, and watches only the place ahead of
/// it; the first waiter watches the holder key. The queue provides only fairness. Mutual exclusion depends on the
/// holder key alone.
/// </summary>
internal sealed class LockWaiter(IKeyValueClient client, LockKeys keys, LockOptions options) : IDisposable
{
    /// <summary>
    /// The maximum time to live of a waiter's key, and so how long a crashed waiter can block the queue.
    /// </summary>
    private static readonly TimeSpan LongestPlace = TimeSpan.FromSeconds(10);

    /// <summary>
    /// How long before its expiry a waiter's key is renewed. This allows for a hung node and for clock skew.
    /// </summary>
    private static readonly TimeSpan RenewalMargin = TimeSpan.FromSeconds(4);

    /// <summary>How late the previous waiter's renewal event may be before this waiter reads that key itself.</summary>
    private static readonly TimeSpan EventDelay = TimeSpan.FromSeconds(1);

    /// <summary>
    /// The time to live of the ticket key. It can be short, because revisions keep growing after an expiry.
    /// </summary>
    private static readonly TimeSpan TicketLife = TimeSpan.FromSeconds(1);

    /// <summary>
    /// How long a waiter pauses after finding its key gone, as after a clear. This gives the holder time to stop, and
    /// the other waiters time to restore their keys.
    /// </summary>
    private static readonly TimeSpan ClearPause = TimeSpan.FromSeconds(1);

    /// <summary>
    /// The longest finite wait, close to the limit of .NET timers. A longer wait is treated as infinite.
    /// </summary>
    private static readonly TimeSpan LongestWait = TimeSpan.FromDays(49);

    private readonly LockClaim _claim = new(client, keys.Holder, options);
    private readonly TimeProvider _time = options.TimeProvider;
    private readonly TimeSpan _placeLife = options.TimeToLive < LongestPlace ? options.TimeToLive : LongestPlace;

    /// <summary>
    /// This waiter's most recent write to the store. Writes are never canceled, because a canceled one could still take
    /// effect after the cleanup.
    /// </summary>
    private Task _writing = Task.CompletedTask;
    private string? _place;
    private long? _placedAt;

    /// <summary>The key of the previous waiter, or the holder key if this waiter is first; null if unknown.</summary>
    private string? _ahead;
    private KeySignal? _signal;
    private KeySignal.News _news;

    /// <summary>When a read or a watch event last showed that the previous waiter's key exists.</summary>
    private long _aheadSeenAt;

    /// <summary>
    /// How often this waiter renews its key. The first waiter renews often, because it tries the lock each time. The
    /// others renew as late as is safe, because there may be thousands.
    /// </summary>
    private TimeSpan RenewalPeriod => _ahead == keys.Holder
        ? _placeLife / 3
        : TimeSpan.FromTicks(Math.Max(_placeLife.Ticks / 3, (_placeLife - RenewalMargin).Ticks));

    private TimeSpan UntilRenewal => _placedAt is { } at ? RenewalPeriod - _time.GetElapsedTime(at) : TimeSpan.Zero;

    /// <returns>The lease, or null if the wait timed out.</returns>
    public async Task<LockLease?> AcquireAsync(TimeSpan wait, CancellationToken cancellation)
    {
        cancellation.ThrowIfCancellationRequested();
        LockLease? lease = null;
        try
        {
            var start = _time.GetTimestamp();
            if (await TryFirstAsync(mayWait: wait != TimeSpan.Zero, cancellation).ConfigureAwait(false)
                || await WaitAsync(start, wait, cancellation).ConfigureAwait(false))
                lease = new(client, keys, _claim, options, LeaveQueueAsync());
            return lease;
        }
        finally
        {
            Dispose();
            if (lease is null)
                await KeySignal.EndOfAsync(GiveUpAsync(), LockClaim.UsualWait, _time, CancellationToken.None)
                    .ConfigureAwait(false);
        }
    }

    public void Dispose() => _signal?.Dispose();

    /// <summary>
    /// Tries to acquire the lock without joining the queue, but only if there are no waiters. The lock is briefly free
    /// between two holders, and a newcomer must not jump the queue then.
    /// </summary>
    private async Task<bool> TryFirstAsync(bool mayWait, CancellationToken cancellation)
    {
        if (await FindAheadAsync(cancellation).ConfigureAwait(false) != keys.Holder) return false;
        try
        {
            return await WriteAsync(_claim.TryAcquireAsync(), cancellation).ConfigureAwait(false);
        }
        catch (KeyValueException e) when (mayWait && LockClaim.IsOutage(e))
        {
            return false;
        }
    }

    private async Task<bool> WaitAsync(long start, TimeSpan wait, CancellationToken cancellation)
    {
        var isEndless = wait == Timeout.InfiniteTimeSpan || wait > LongestWait;
        var left = isEndless ? Timeout.InfiniteTimeSpan : wait - _time.GetElapsedTime(start);
        if (!isEndless && left <= TimeSpan.Zero) return false;
        using var timeout = new CancellationTokenSource(left, _time);
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, cancellation);
        while (!stop.IsCancellationRequested)
        {
            try
            {
                if (await TryOrWaitAsync(stop.Token).ConfigureAwait(false)) return true;
            }
            catch (KeyValueException e) when (LockClaim.IsOutage(e))
            {
                await KeySignal.PauseAsync(LockClaim.Pause, _time, stop.Token).ConfigureAwait(false);
            }
            catch (OperationCanceledException) when (stop.IsCancellationRequested)
            {
                break;
            }
        }
        cancellation.ThrowIfCancellationRequested();
        return false;
    }

    /// <summary>
    /// Tries the lock if this waiter is first in the queue. Unless that succeeds, waits until the queue should be
    /// checked again, and returns false.
    /// </summary>
    private async Task<bool> TryOrWaitAsync(CancellationToken stop)
    {
        if (UntilRenewal <= TimeSpan.Zero || _news == KeySignal.News.None || _news.HasFlag(KeySignal.News.Cleared))
            await KeepPlaceAsync(stop).ConfigureAwait(false);
        if (_ahead is null || _news != KeySignal.News.None)
        {
            if (_ahead is null || (_ahead != keys.Holder && await HasLeftAsync(_ahead, stop).ConfigureAwait(false)))
                _ahead = await FindAheadAsync(stop).ConfigureAwait(false);
            _aheadSeenAt = _time.GetTimestamp();
        }
        stop.ThrowIfCancellationRequested();
        if (_ahead == keys.Holder && await WriteAsync(_claim.TryAcquireAsync(), stop).ConfigureAwait(false))
            return true;
        if (_signal?.Key != _ahead)
        {
            _signal?.Dispose();
            _signal = new(client, _ahead);
        }
        _news = await NextNewsAsync(_signal, stop).ConfigureAwait(false);
        return false;
    }

    /// <summary>
    /// Waits until the watched key should be checked again. While the watch reports the previous waiter's renewals, it
    /// would also report that waiter's removal, so no read is needed. An overdue renewal counts as a change.
    /// </summary>
    /// <returns>What happened to the key; None if this waiter's own renewal is due.</returns>
    private async Task<KeySignal.News> NextNewsAsync(KeySignal signal, CancellationToken stop)
    {
        while (true)
        {
            var untilDoubt = RenewalPeriod + EventDelay - _time.GetElapsedTime(_aheadSeenAt);
            var endsInDoubt = _ahead != keys.Holder && untilDoubt < UntilRenewal;
            var limit = endsInDoubt ? untilDoubt : UntilRenewal;
            var news = await signal.WaitAsync(limit, _time, stop).ConfigureAwait(false);
            if (news == KeySignal.News.None && endsInDoubt) return KeySignal.News.Changed;
            if (news != KeySignal.News.Renewed) return news;
            _aheadSeenAt = _time.GetTimestamp();
        }
    }

    /// <summary>
    /// Creates or renews this waiter's key. If it expired or was cleared, it is created again with the same ticket
    /// number, which preserves the order of the queue.
    /// </summary>
    private async Task KeepPlaceAsync(CancellationToken stop)
    {
        _place ??= keys.Place((await SetAsync(keys.Ticket, TicketLife, stop).ConfigureAwait(false)).Revision);
        var sent = _time.GetTimestamp();
        var placed = await SetAsync(_place, _placeLife, stop).ConfigureAwait(false);
        var hadVanished = placed.Created && _placedAt is not null;
        _placedAt = sent;
        if (!hadVanished) return;
        _ahead = null;
        await KeySignal.PauseAsync(ClearPause, _time, stop).ConfigureAwait(false);
    }

    private async Task<WriteResult.Committed> SetAsync(string key, TimeSpan life, CancellationToken stop)
    {
        var change = new WriteOptions { TimeToLive = life, Deadline = _claim.MaxWait };
        var sent = _time.GetTimestamp();
        var writing = client.TrySetAsync(key, Value.FromText(options.Value), change, CancellationToken.None);
        var result = await WriteAsync(writing, stop).ConfigureAwait(false);
        _claim.RoundTrip = _time.GetElapsedTime(sent);
        return result.OrThrow(key);
    }

    private Task<T> WriteAsync<T>(Task<T> writing, CancellationToken stop)
    {
        _writing = writing;
        return writing.WaitAsync(stop);
    }

    private async Task<bool> HasLeftAsync(string place, CancellationToken stop) =>
        _news.HasFlag(KeySignal.News.Removed)
        || (await client.TryGetAsync(place, new() { Deadline = _claim.MaxWait }, stop).ConfigureAwait(false))
            .OrThrow() is null;

    /// <returns>The key of the previous waiter, or the holder key if there is none.</returns>
    private async Task<string> FindAheadAsync(CancellationToken stop)
    {
        var before = new KeyRange { Prefix = keys.Queue, To = _place, Descending = true };
        var entries = client.ListRangeAsync(before, values: false, limit: 1, stop);
        var last = await Detached.RunAsync(() => entries.FirstOrDefaultAsync(stop).AsTask()).ConfigureAwait(false);
        if (last is null || keys.IsWaiterKey(last.Key)) return last?.Key ?? keys.Holder;

        // Another key lies among the waiters' keys, so search the whole queue.
        var ahead = keys.Holder;
        await foreach (var entry in client.ListAsync(keys.Queue, values: false, stop).ConfigureAwait(false))
        {
            if (!keys.IsWaiterKey(entry.Key)) continue;
            if (_place is not null && string.CompareOrdinal(entry.Key, _place) >= 0) break;
            ahead = entry.Key;
        }
        return ahead;
    }

    private async Task GiveUpAsync()
    {
        await _writing.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await Task.WhenAll(_claim.ReleaseAsync(), LeaveQueueAsync()).ConfigureAwait(false);
    }

    /// <summary>Deletes this waiter's key. Failures are ignored, because the key expires anyway.</summary>
    private async Task LeaveQueueAsync()
    {
        if (_place is null) return;
        try
        {
            var change = new WriteOptions { Deadline = _claim.MaxWait };
            // The second request goes to another node.
            if (await client.TryDeleteAsync(_place, change).ConfigureAwait(false)
                is WriteResult.Unknown or WriteResult.NotApplied)
                await client.TryDeleteAsync(_place, change).ConfigureAwait(false);
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            // The client is disposed, or its token revoked.
        }
    }
}
