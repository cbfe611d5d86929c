namespace OrleansKv.Hosting;

/// <summary>
/// Threads for work that may wait for the disk. They start on demand, and end when they are idle. .NET's thread pool
/// has about one thread for each processor, so a few slow reads there would hold up every request of the process.
/// </summary>
internal sealed class BlockingThreads(string name, int maxThreads)
{
    /// <summary>The work that no thread has taken yet. Also the lock for the other fields.</summary>
    private readonly Queue<Action> _waiting = new();
    private int _threads;
    private int _idleThreads;

    /// <summary>Whether an idle thread has been woken, and has not looked at the queue yet.</summary>
    private bool _isWaking;

    /// <summary>How long a thread waits for work before it ends.</summary>
    public TimeSpan IdleLifetime { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>Starts a thread. Tests replace it with one that fails.</summary>
    public Action<Thread> Start { get; init; } = thread => thread.UnsafeStart();

    public void Run(Action work)
    {
        lock (_waiting)
        {
            _waiting.Enqueue(work);
            WakeOne();
            if (_waiting.Count <= _idleThreads || _threads == maxThreads) return;
            _threads++;
        }
        try
        {
            Start(new(RunUntilIdle) { IsBackground = true, Name = name });
        }
        catch (Exception e) when (e is OutOfMemoryException or ThreadStartException)
        {
            // The process is out of threads or memory. No other thread may ever take the work, so .NET's pool does.
            lock (_waiting) _threads--;
            ThreadPool.UnsafeQueueUserWorkItem(_ => RunWaiting(), null);
        }
    }

    /// <summary>
    /// Begins an asynchronous loop on the caller's thread. After each await, it continues on this pool's threads.
    /// </summary>
    public Task RunLoop(Func<Task> loop)
    {
        var callers = SynchronizationContext.Current;
        SynchronizationContext.SetSynchronizationContext(new LoopContext(this));
        try
        {
            return loop();
        }
        finally
        {
            SynchronizationContext.SetSynchronizationContext(callers);
        }
    }

    private void RunUntilIdle()
    {
        while (Take() is { } work) work();
    }

    /// <summary>Runs the queued work on a borrowed thread, which must not wait for more.</summary>
    private void RunWaiting()
    {
        while (true)
        {
            Action? work;
            lock (_waiting)
                if (!_waiting.TryDequeue(out work))
                    return;
            work();
        }
    }

    /// <returns>The next work item; null if none has come for a while, and the calling thread must end.</returns>
    private Action? Take()
    {
        lock (_waiting)
        {
            var wasWoken = true;
            _idleThreads++;
            while (_waiting.Count == 0 && wasWoken)
            {
                wasWoken = Monitor.Wait(_waiting, IdleLifetime);
                _isWaking = false;
            }
            _idleThreads--;
            if (_waiting.TryDequeue(out var work))
            {
                // This item may block, so the remaining ones need another thread.
                WakeOne();
                return work;
            }
            _threads--;
            return null;
        }
    }

    /// <summary>
    /// Wakes an idle thread for the waiting work, unless one is already waking up. Called under the lock. Waking a
    /// thread costs more than a read from the kernel's page cache, so a burst of such reads should wake only a few.
    /// </summary>
    private void WakeOne()
    {
        if (_isWaking || _idleThreads == 0 || _waiting.Count == 0) return;
        _isWaking = true;
        Monitor.Pulse(_waiting);
    }

    private sealed class LoopContext(BlockingThreads threads) : SynchronizationContext
    {
        public override void Post(SendOrPostCallback d, object? state) => threads.Run(() =>
        {
            SetSynchronizationContext(this);
            d(state);
            SetSynchronizationContext(null);
        });

        public override SynchronizationContext CreateCopy() => this;
    }
}
