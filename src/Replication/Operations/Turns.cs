namespace OrleansKv.Replication.Operations;

/// <summary>
/// Admits callers that each name some keys, first come, first served, so that at most so many are admitted for a key.
/// A caller joins all its queues in one step, so two never wait for each other.
/// </summary>
internal sealed class Turns<T>(int width, ClusterContext cluster)
    where T : notnull
{
    private readonly Dictionary<T, List<Turn>> _queues = [];

    /// <param name="keys">Distinct.</param>
    /// <returns>Null if it was not admitted by the deadline; otherwise it must be disposed.</returns>
    public async ValueTask<IDisposable?> EnterAsync(IReadOnlyList<T> keys, long deadline)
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
            if (turn.Blocked == 0) return turn;
        }
        using var limit = cluster.Time.CreateTimer(
            _ => turn.TrySetResult(false), null, TimeSpan.FromMilliseconds(Math.Max(1, deadline - cluster.Now)),
            Timeout.InfiniteTimeSpan);
        if (await turn.Task) return turn;
        turn.Dispose();
        return null;
    }

    private void Leave(Turn turn, IReadOnlyList<T> keys)
    {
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

    private sealed class Turn(Turns<T> turns, IReadOnlyList<T> keys)
        : TaskCompletionSource<bool>(TaskCreationOptions.RunContinuationsAsynchronously), IDisposable
    {
        /// <summary>The queues in which it is not among the first.</summary>
        public int Blocked { get; set; }

        public void Dispose() => turns.Leave(this, keys);
    }
}
