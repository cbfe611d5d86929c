namespace OrleansKv;

/// <summary>
/// A first-come, first-served semaphore over sets of keys, which admits at most <c>width</c> callers per key. A caller
/// joins the queues of all its keys atomically, so callers cannot deadlock.
/// </summary>
internal sealed class Turns<T>(int width, TimeProvider time)
    where T : notnull
{
    private readonly Dictionary<T, List<Turn>> _queues = [];

    /// <summary>The number of callers that are admitted or waiting.</summary>
    public int Count
    {
        get
        {
            lock (_queues) return _queues.Values.SelectMany(queue => queue).Distinct().Count();
        }
    }

    /// <summary>Whether any caller holds or waits for one of these keys.</summary>
    public bool IsAnyNamed(IEnumerable<T> keys)
    {
        lock (_queues) return keys.Any(_queues.ContainsKey);
    }

    /// <summary>Queues the caller for all its keys.</summary>
    /// <param name="keys">Distinct.</param>
    /// <param name="patience">How long to wait for admission, in milliseconds.</param>
    /// <returns>The caller's place in the queues, which must be disposed even if the wait times out.</returns>
    public Turn Enter(IReadOnlyList<T> keys, long patience)
    {
        var turn = new Turn(this, keys);
        lock (_queues)
        {
            foreach (var key in keys)
            {
                if (!_queues.TryGetValue(key, out var queue)) _queues[key] = queue = new(1);
                queue.Add(turn);
                if (queue.Count > width) turn.Blocked++;
            }
            if (turn.Blocked == 0) turn.SetResult(true);
            else turn.Limit = time.CreateTimer(
                _ => turn.TrySetResult(false), null, TimeSpan.FromMilliseconds(Math.Max(1, patience)),
                Timeout.InfiniteTimeSpan);
        }
        return turn;
    }

    private void Leave(Turn turn, IReadOnlyList<T> keys)
    {
        turn.Limit?.Dispose();
        lock (_queues)
            foreach (var key in keys)
            {
                var queue = _queues[key];
                var place = queue.IndexOf(turn);
                queue.RemoveAt(place);
                if (queue.Count == 0) _queues.Remove(key);
                else if (place < width && queue.Count >= width && --queue[width - 1].Blocked == 0)
                    queue[width - 1].TrySetResult(true);
            }
    }

    /// <summary>
    /// A caller's place in the queues. Its task returns true on admission, and false after a timeout.
    /// </summary>
    internal sealed class Turn(Turns<T> turns, IReadOnlyList<T> keys)
        : TaskCompletionSource<bool>(TaskCreationOptions.RunContinuationsAsynchronously), IDisposable
    {
        /// <summary>The number of keys for which this caller is still waiting.</summary>
        public int Blocked { get; set; }

        public ITimer? Limit { get; set; }

        public void Dispose() => turns.Leave(this, keys);
    }
}
