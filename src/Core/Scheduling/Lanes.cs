namespace OrleansKv;

/// <summary>
/// Batches work per key. Each key has a queue (its lane) and runs one batch (a round) at a time. Items that arrive
/// during a round form the next one, in order. An item for an idle key starts immediately.
/// </summary>
/// <param name="joins">Whether one more item fits into a nonempty round; null if there is no limit.</param>
internal sealed class Lanes<TKey, TItem>(Func<List<TItem>, TItem, bool>? joins = null)
    where TKey : notnull
    where TItem : IWaiter
{
    /// <summary>The waiting items of each key that has work in progress. Also the lock for these queues.</summary>
    private readonly Dictionary<TKey, Queue<TItem>> _lanes = [];

    public int WaitingIn(TKey key)
    {
        lock (_lanes) return _lanes.GetValueOrDefault(key)?.Count ?? 0;
    }

    /// <summary>Queues an item for its key.</summary>
    /// <returns>Whether the lane was idle: then the caller must start <see cref="RunAsync"/>.</returns>
    public bool Add(TKey key, TItem item)
    {
        lock (_lanes)
        {
            var isIdle = !_lanes.TryGetValue(key, out var lane);
            (lane ?? (_lanes[key] = new())).Enqueue(item);
            return isIdle;
        }
    }

    /// <summary>Processes the key's queue, one batch at a time, until it is empty.</summary>
    /// <param name="round">
    /// Must complete all items of a batch. If it throws, unfinished items get the exception.
    /// </param>
    public async Task RunAsync(TKey key, Func<List<TItem>, Task> round)
    {
        while (TakeRound(key) is { Count: > 0 } items)
        {
            try
            {
                // Continue outside a grain's scheduler, but keep a synchronization context: the simulation uses one to
                // order all work.
                await round(items).ConfigureAwait(SynchronizationContext.Current is not null);
            }
            catch (Exception e)
            {
                foreach (var item in items) item.TrySetException(e);
            }
        }
    }

    /// <summary>
    /// Removes and returns the items queued for the key. Call it only while a batch of that key is running.
    /// </summary>
    public TItem[] TakeWaiting(TKey key)
    {
        lock (_lanes)
        {
            var waiting = _lanes[key].ToArray();
            _lanes[key].Clear();
            return waiting;
        }
    }

    private List<TItem> TakeRound(TKey key)
    {
        var items = new List<TItem>();
        lock (_lanes)
        {
            var lane = _lanes[key];
            while (lane.TryPeek(out var next) && (items.Count == 0 || joins?.Invoke(items, next) is not false))
                items.Add(lane.Dequeue());
            if (items.Count == 0) _lanes.Remove(key);
        }
        return items;
    }
}

/// <summary>A queued work item that can be failed with an exception, such as a task completion source.</summary>
internal interface IWaiter
{
    bool TrySetException(Exception exception);
}
