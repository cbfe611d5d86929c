namespace OrleansKv;

/// <summary>
/// Admits callers that each name some keys, first come, first served, so that at most so many are admitted for a key.
/// A caller joins all its queues in one step, so two never wait for each other.
/// </summary>
internal sealed class Turns<T>(int width, TimeProvider time)
    where T : notnull
{
    private readonly Dictionary<T, List<Turn>> _queues = [];

    /// <summary>The callers that are admitted or wait.</summary>
    public int Count
    {
        get
        {
            lock (_queues) return _queues.Values.SelectMany(queue => queue).Distinct().Count();
        }
    }

    /// <summary>Whether any caller has named one of these keys, and has not left.</summary>
    public bool IsAnyNamed(IEnumerable<T> keys)
    {
        lock (_queues) return keys.Any(_queues.ContainsKey);
    }

    /// <param name="keys">Distinct.</param>
    /// <param name="patience">In milliseconds.</param>
    /// <returns>It keeps its places until it is disposed, admitted or not.</returns>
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

    /// <summary>Its task says whether it was admitted in time.</summary>
    internal sealed class Turn(Turns<T> turns, IReadOnlyList<T> keys)
        : TaskCompletionSource<bool>(TaskCreationOptions.RunContinuationsAsynchronously), IDisposable
    {
        /// <summary>The queues in which it is not among the first.</summary>
        public int Blocked { get; set; }

        public ITimer? Limit { get; set; }

        public void Dispose() => turns.Leave(this, keys);
    }
}
