using OrleansKv.Replication.Clocks;
using OrleansKv.Storage;

namespace OrleansKv.Replication.Expiry;

/// <summary>
/// The scan of all rows that refills an <see cref="ExpiryQueue"/>, which holds only the earliest expiries. It runs
/// after a start and before the queue drains, in short steps so that keys keep expiring. Not thread-safe.
/// </summary>
/// <param name="isBehind">See <see cref="Expirer.IsBehind"/>.</param>
internal sealed class ExpiryWalk(IAcceptorStore store, ExpiryQueue queue, OperationClock clock, Func<bool> isBehind)
{
    private const int Page = 1000;

    /// <summary>
    /// The pages that one step reads. On a busy node the wait for the next step takes longer than reading one page.
    /// </summary>
    private const int PagesPerStep = 4;

    /// <summary>The safety margin, in milliseconds, for finishing a walk before the queue drains.</summary>
    private const int Margin = 5000;

    /// <summary>Milliseconds between two walks that find mostly outdated rows.</summary>
    private const int FutilePause = 60_000;

    /// <summary>
    /// The keys that this node has expired since the last walk began, minus the overdue rows that turned out to be
    /// stale.
    /// </summary>
    private int _yield;
    private bool _isRequested = true;
    private long _position;

    /// <summary>
    /// The store's last change number when the walk began. Later changes reach the queue as they are committed.
    /// </summary>
    private long _end;
    private long _beganAt;

    /// <summary>Milliseconds that the last walk took.</summary>
    private long _duration;

    public bool IsRunning => _position < _end;

    /// <summary>
    /// Whether another walk would mostly find stale rows, as on a full disk. Each such row would cost the other
    /// replicas a read in every walk, and they expire the remaining keys themselves.
    /// </summary>
    private bool IsFutile => Volatile.Read(ref _yield) < 0 && clock.Now - _beganAt < FutilePause && isBehind();

    /// <summary>Counts a key that this node has expired. Thread-safe.</summary>
    public void CountExpired() => Interlocked.Increment(ref _yield);

    /// <summary>Counts an overdue row that turned out to be stale. Thread-safe.</summary>
    public void CountOutdated() => Interlocked.Decrement(ref _yield);

    /// <summary>Makes the next step begin a new walk.</summary>
    public void Restart() => _isRequested = true;

    /// <summary>Reads the next rows, if a walk is running or due.</summary>
    /// <param name="now">The time of the store.</param>
    /// <param name="found">Called for each row that has an expiry, a lock or a history.</param>
    public void Step(long now, Action<ChangedKey> found)
    {
        if (_isRequested || (!IsRunning && IsRefillDue(now) && !IsFutile)) Begin();
        for (var pages = 0; pages < PagesPerStep && IsRunning; pages++)
        {
            var page = store.Changes(_position, Page);
            foreach (var row in page)
                if (row.ExpiresAt > 0)
                    found(row);
            _position = page.Count < Page ? _end : page[^1].Change;
            if (!IsRunning) _duration = clock.Now - _beganAt;
        }
    }

    /// <summary>
    /// Whether a walk must begin now to finish before the queue drains, even if it takes twice as long as the last one.
    /// While the queue is still full, a walk would only find the same keys again.
    /// </summary>
    private bool IsRefillDue(long now) => queue.HasRoom && queue.Horizon <= now + (2 * _duration) + Margin;

    private void Begin()
    {
        _isRequested = false;
        queue.Begin(store.Count);
        Volatile.Write(ref _yield, 0);
        _position = 0;
        _end = store.LastChange;
        _beganAt = clock.Now;
    }
}
