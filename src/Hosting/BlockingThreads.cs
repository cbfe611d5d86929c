namespace OrleansKv.Hosting;

/// <summary>
/// Threads for work that may wait for the disk. They start on demand, and end when they are idle. .NET's thread pool
/// has about one thread for each processor, so a few slow reads there would hold up every request of the process.
/// </summary>
internal sealed class BlockingThreads(string name, int maxThreads)
{
    private static readonly TimeSpan IdleLifetime = TimeSpan.FromSeconds(10);

    /// <summary>
    /// The work that no thread has taken yet. Also the lock for <c>_threads</c> and <c>_idleThreads</c>.
    /// </summary>
    private readonly Queue<Action> _waiting = new();
    private int _threads;
    private int _idleThreads;

    public void Run(Action work)
    {
        lock (_waiting)
        {
            _waiting.Enqueue(work);
            Monitor.Pulse(_waiting);
            if (_waiting.Count <= _idleThreads || _threads == maxThreads) return;
            _threads++;
        }
        new Thread(RunUntilIdle) { IsBackground = true, Name = name }.UnsafeStart();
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

    /// <returns>The next work item; null if none has come for a while, and the calling thread must end.</returns>
    private Action? Take()
    {
        lock (_waiting)
        {
            var wasWoken = true;
            _idleThreads++;
            while (_waiting.Count == 0 && wasWoken) wasWoken = Monitor.Wait(_waiting, IdleLifetime);
            _idleThreads--;
            if (_waiting.TryDequeue(out var work)) return work;
            _threads--;
            return null;
        }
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
