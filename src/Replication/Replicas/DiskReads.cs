namespace OrleansKv.Replication.Replicas;

/// <summary>
/// A bounded queue of reads that may block on the disk. They run in parallel on dedicated threads. Each caller gets an
/// answer within a time limit, even if the disk hangs.
/// </summary>
/// <param name="timeout">How long a read may take, including its time in the queue.</param>
/// <param name="offload">See <see cref="INodeEnvironment.Offload"/>.</param>
internal sealed class DiskReads(int parallel, TimeSpan timeout, TimeProvider time, Action<Action> offload)
{
    private readonly Lock _gate = new();
    private readonly Queue<PendingRead> _waiting = new();

    /// <summary>The reads that have a thread, oldest first. One that has timed out stays until it returns.</summary>
    private readonly List<PendingRead> _running = [];

    /// <summary>The reads that are waiting or running.</summary>
    public int Count
    {
        get
        {
            lock (_gate) return _waiting.Count + _running.Count;
        }
    }

    /// <summary>For how long the oldest read in progress has been running; zero if there is none.</summary>
    public TimeSpan LongestRunning
    {
        get
        {
            lock (_gate) return _running is [var oldest, ..] ? time.GetElapsedTime(oldest.BeganAt) : TimeSpan.Zero;
        }
    }

    /// <summary>Queues a read, and passes its result to a callback.</summary>
    /// <param name="read">Reads the disk, and passes the result to its argument. It must not throw.</param>
    /// <param name="refusal">The result if the queue is full, or the read times out.</param>
    /// <param name="done">Called exactly once, on any thread.</param>
    /// <param name="maxQueued">How long the read may wait in the queue, if its caller has a shorter timeout.</param>
    public void Run<T>(Action<Action<T>> read, T refusal, Action<T> done, TimeSpan? maxQueued = null)
    {
        var pending = new PendingRead<T>(read, refusal, done) { QueuedAt = time.GetTimestamp(), MaxQueued = maxQueued };
        bool isFull;
        PendingRead? first;
        lock (_gate)
        {
            isFull = _waiting.Count >= Limits.ReplicaQueue;
            if (!isFull) _waiting.Enqueue(pending);
            first = TryBeginNext();
        }
        if (isFull) pending.Refuse();
        if (first is not null) offload(() => RunUntilEmpty(first));
    }

    /// <summary>Refuses the reads that have timed out. Called about once a second.</summary>
    public void Tick()
    {
        List<PendingRead> overdue;
        lock (_gate)
        {
            overdue = _running.FindAll(IsOverdue);
            while (_waiting.TryPeek(out var oldest) && IsOverdue(oldest)) overdue.Add(_waiting.Dequeue());
        }
        foreach (var read in overdue) read.Refuse();
    }

    private bool IsOverdue(PendingRead read) => time.GetElapsedTime(read.QueuedAt) >= timeout;

    private void RunUntilEmpty(PendingRead? read)
    {
        while (read is not null)
        {
            // A read whose caller has given up would only make the following ones late as well.
            if (time.GetElapsedTime(read.QueuedAt, read.BeganAt) > read.MaxQueued) read.Refuse();
            else read.Run();
            lock (_gate)
            {
                _running.Remove(read);
                read = TryBeginNext();
            }
        }
    }

    /// <summary>
    /// Takes the oldest waiting read, unless the limit on parallel reads is reached. Called under the lock.
    /// </summary>
    private PendingRead? TryBeginNext()
    {
        if (_running.Count >= parallel || !_waiting.TryDequeue(out var next)) return null;
        next.BeganAt = time.GetTimestamp();
        _running.Add(next);
        return next;
    }

    private abstract class PendingRead
    {
        public long QueuedAt { get; init; }

        public TimeSpan? MaxQueued { get; init; }

        public long BeganAt { get; set; }

        public abstract void Run();

        public abstract void Refuse();
    }

    private sealed class PendingRead<T>(Action<Action<T>> read, T refusal, Action<T> done) : PendingRead
    {
        private Action<T>? _done = done;

        public override void Run() => read(Answer);

        public override void Refuse() => Answer(refusal);

        private void Answer(T result) => Interlocked.Exchange(ref _done, null)?.Invoke(result);
    }
}
