namespace OrleansKv.Engine;

/// <summary>
/// Limits the number of concurrent listings, and queues the rest. Each <see cref="Flow"/> has its own queue, and the
/// queues are served round-robin, so a long queue delays the others by only one listing per round.
/// </summary>
internal sealed class ListingPermits(TimeProvider clock)
{
    private readonly Lock _gate = new();

    /// <summary>The nonempty queues of waiting listings. The first one is served next.</summary>
    private readonly OrderedDictionary<Flow, List<Waiter>> _lines = [];
    private int _running;
    private int _waiting;

    public int Running => Volatile.Read(ref _running);

    public int Waiting => Volatile.Read(ref _waiting);

    /// <summary>Waits until a listing may run.</summary>
    /// <returns>True if it may, and the caller must then call <see cref="Leave"/>; false if it is refused.</returns>
    public async Task<bool> EnterAsync(Flow flow, CancellationToken cancellation)
    {
        Waiter waiter;
        lock (_gate)
        {
            if (_running < EngineLimits.ParallelLists * MemoryLimit.Share)
            {
                _running++;
                return true;
            }
            if (_waiting >= EngineLimits.WaitingLists && !TryMakeRoomFor(flow)) return false;
            if (!_lines.TryGetValue(flow, out var line)) _lines[flow] = line = [];
            waiter = new(flow);
            line.Add(waiter);
            _waiting++;
        }
        using var timeout = clock.CreateTimer(GiveUp, waiter, EngineLimits.ListWait, Timeout.InfiniteTimeSpan);
        using var canceled = cancellation.UnsafeRegister(GiveUp, waiter);
        if (await waiter.Task) return true;
        cancellation.ThrowIfCancellationRequested();
        return false;
    }

    /// <summary>Ends a listing and admits the next waiter directly, so that no new arrival jumps the queues.</summary>
    public void Leave()
    {
        lock (_gate)
        {
            if (_lines.Count == 0)
            {
                _running--;
                return;
            }
            var (flow, line) = _lines.GetAt(0);
            Answer(line[0], isAdmitted: true);
            if (_lines.Remove(flow)) _lines.Add(flow, line);
        }
    }

    /// <summary>
    /// Makes room for a waiter by refusing the last one in the longest queue, unless this flow's queue would then be
    /// longer than that one.
    /// </summary>
    private bool TryMakeRoomFor(Flow flow)
    {
        var longest = _lines.Values.MaxBy(line => line.Count)!;
        var own = _lines.TryGetValue(flow, out var waiters) ? waiters.Count : 0;
        if (own + 1 >= longest.Count) return false;
        Answer(longest[^1], isAdmitted: false);
        return true;
    }

    private void GiveUp(object? waiter)
    {
        lock (_gate) Answer((Waiter)waiter!, isAdmitted: false);
    }

    private void Answer(Waiter waiter, bool isAdmitted)
    {
        if (!waiter.TrySetResult(isAdmitted)) return;
        var line = _lines[waiter.Flow];
        line.Remove(waiter);
        if (line.Count == 0) _lines.Remove(waiter.Flow);
        _waiting--;
    }

    private sealed class Waiter(Flow flow)
        : TaskCompletionSource<bool>(TaskCreationOptions.RunContinuationsAsynchronously)
    {
        public Flow Flow => flow;
    }
}
