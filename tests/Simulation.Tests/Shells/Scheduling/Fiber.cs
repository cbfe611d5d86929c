namespace OrleansKv.Simulation.Shells;

/// <summary>
/// Code that blocks its thread, such as a replica's writer: it has a thread of its own, and either that one
/// runs or the loop's, never both.
/// </summary>
internal sealed class Fiber(Loop loop, Process process)
{
    private const int Stack = 256 * 1024;

    // They block without spinning. Both threads share one processor, so a waiter that spins only delays the other, and
    // one that yields gives a whole time slice to another process.
    private readonly Signal _go = new();
    private readonly Signal _back = new();
    private Thread? _thread;
    private bool _isStarted;
    private bool _isKilled;
    private bool _isOver;

    public void Start(Action run)
    {
        _thread = new(() => Body(run), Stack) { IsBackground = true, Name = "fiber" };
        process.Schedule(0, () =>
        {
            _isStarted = true;
            _thread.Start();
            Resume();
        });
    }

    /// <summary>On the fiber: lets the loop run for this long.</summary>
    public void Wait(long time)
    {
        process.Schedule(time, Resume);
        Yield();
    }

    /// <summary>On the fiber: lets the loop run until the fiber is resumed.</summary>
    public void Yield()
    {
        _back.Set();
        _go.Wait();
        if (_isKilled) throw new IOException("The process was killed.");
    }

    /// <summary>On the loop: lets the fiber run until it yields or ends.</summary>
    public void Resume()
    {
        if (_isOver) return;
        var mine = loop.Thread;
        loop.Thread = _thread!.ManagedThreadId;
        _go.Set();
        _back.Wait();
        loop.Thread = mine;
    }

    public void Kill()
    {
        _isKilled = true;
        if (_isStarted) Resume();
    }

    private void Body(Action run)
    {
        SynchronizationContext.SetSynchronizationContext(process);
        using var processor = loop.Processor?.Join();
        _go.Wait();
        try
        {
            if (!_isKilled) run();
        }
        finally
        {
            _isOver = true;
            _back.Set();
        }
    }
}
