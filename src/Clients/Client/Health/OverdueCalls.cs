namespace OrleansKv.Client;

/// <summary>
/// Checks the calls of a client that are still unanswered after their usual time. One timer serves them all, and it
/// fires only when a call may be overdue.
/// </summary>
internal sealed class OverdueCalls(TimeProvider time)
{
    /// <summary>The most checks in a row that are skipped because the timer itself was late.</summary>
    private const int MaxSkips = 10;

    /// <summary>How often an overdue call is checked.</summary>
    public static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(100);

    private readonly long _start = time.GetTimestamp();

    /// <summary>The open calls. Also the lock for the other fields.</summary>
    private readonly LinkedList<Call> _calls = new();
    private ITimer? _timer;
    private TimeSpan _firesAt = TimeSpan.MaxValue;
    private int _skips;

    private TimeSpan Now => time.GetElapsedTime(_start);

    /// <summary>Watches a call until the result is disposed.</summary>
    /// <param name="usual">After this time the call is overdue.</param>
    /// <param name="givesUp">Gets the time for which the call has been overdue, and decides whether it ends.</param>
    /// <param name="wait">Is canceled to end the call.</param>
    /// <param name="pause">The time between two checks, if it should be longer than <see cref="Interval"/>.</param>
    public IDisposable Watch(
        TimeSpan usual, Func<TimeSpan, bool> givesUp, CancellationTokenSource wait, TimeSpan pause = default)
    {
        var call = new Call(_calls, Now + usual, givesUp, wait) { Pause = pause };
        lock (_calls)
        {
            _calls.AddLast(call.Node);
            FireBy(call.NextCheck);
        }
        return call;
    }

    private void FireBy(TimeSpan due)
    {
        if (due >= _firesAt) return;
        var now = Now;
        _firesAt = due > now + Interval ? due : now + Interval;
        _timer?.Dispose();
        using (ExecutionContext.SuppressFlow())
            _timer = time.CreateTimer(_ => Check(), null, _firesAt - now, Timeout.InfiniteTimeSpan);
    }

    private void Check()
    {
        // The timers of .NET are coarser than its timestamps, and may fire a little early.
        var now = Now + (Interval / 10);
        Call[] overdue = [];
        lock (_calls)
        {
            // If the timer is late, this process is busy or was paused, and the answers may be waiting in its own
            // queues. That is no reason to doubt a node, and probes would add to the work.
            _skips = now - Interval > _firesAt && _skips < MaxSkips ? _skips + 1 : 0;
            if (_skips == 0) overdue = [.. _calls.Where(call => call.NextCheck <= now)];
            foreach (var call in overdue) call.NextCheck = now + call.Pause;
            _firesAt = TimeSpan.MaxValue;
            if (_calls.Count > 0) FireBy(_calls.Min(call => call.NextCheck));
        }
        foreach (var call in overdue) call.Check(now);
    }

    private sealed class Call(
        LinkedList<Call> calls, TimeSpan dueAt, Func<TimeSpan, bool> givesUp, CancellationTokenSource wait)
        : IDisposable
    {
        public LinkedListNode<Call> Node => field ??= new(this);

        public TimeSpan Pause { get; init; }

        public TimeSpan NextCheck { get; set; } = dueAt;

        private TimeSpan DueAt { get; } = dueAt;

        public void Check(TimeSpan now)
        {
            if (!givesUp(now - DueAt)) return;
            // A call that has ended may have disposed its token source. The cancellation is asynchronous, so that the
            // caller's continuation does not hold up the other calls.
            lock (calls)
                if (Node.List is not null)
                    _ = wait.CancelAsync();
        }

        public void Dispose()
        {
            lock (calls) Node.List?.Remove(Node);
        }
    }
}
