namespace OrleansKv;

/// <summary>
/// Gathers waiting work. Each key has one round at a time, and the items that arrive during a round share the next one,
/// in the order of their arrival. An item that meets no other starts immediately.
/// </summary>
/// <param name="joins">Whether one more item fits into a round that has some; null: all do.</param>
internal sealed class Lanes<TKey, TItem>(Func<List<TItem>, TItem, bool>? joins = null)
    where TKey : notnull
    where TItem : IWaiter
{
    /// <summary>A lane exists while its rounds run. It is also the lock.</summary>
    private readonly Dictionary<TKey, Queue<TItem>> _lanes = [];

    public int WaitingIn(TKey key)
    {
        lock (_lanes) return _lanes.GetValueOrDefault(key)?.Count ?? 0;
    }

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

    /// <summary>Runs rounds until nothing waits.</summary>
    /// <param name="round">Ends all its items. If it throws, those that are left get the exception.</param>
    public async Task RunAsync(TKey key, Func<List<TItem>, Task> round)
    {
        while (TakeRound(key) is { Count: > 0 } items)
        {
            try
            {
                // Leaves the scheduler of a grain, but not the context by which the simulation orders all work.
                await round(items).ConfigureAwait(SynchronizationContext.Current is not null);
            }
            catch (Exception e)
            {
                foreach (var item in items) item.TrySetException(e);
            }
        }
    }

    /// <summary>Called during a round: removes the items that wait behind it.</summary>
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

/// <summary>A task completion source in a lane.</summary>
internal interface IWaiter
{
    bool TrySetException(Exception exception);
}
