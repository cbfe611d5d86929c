namespace OrleansKv.Grains;

/// <summary>
/// A delay of 1 to 2 ms. The timers of .NET cannot provide it, because they fire only when the kernel's coarse clock
/// ticks, which is every 4 or 10 ms on many Linux systems. So one thread sleeps for all callers.
/// </summary>
internal sealed class ShortDelay
{
    private static readonly TimeSpan Sleep = TimeSpan.FromMilliseconds(1);

    /// <summary>How long the thread waits for another caller before it exits.</summary>
    private static readonly TimeSpan IdleTime = TimeSpan.FromSeconds(5);

    private readonly object _gate = new();

    /// <summary>Completes after the next sleep that begins; null if no caller waits for that.</summary>
    private TaskCompletionSource? _next;
    private bool _hasThread;

    public Task WaitAsync()
    {
        lock (_gate)
        {
            if (!_hasThread) new Thread(Run) { IsBackground = true, Name = "short delay" }.UnsafeStart();
            _hasThread = true;
            _next ??= new(TaskCreationOptions.RunContinuationsAsynchronously);
            Monitor.Pulse(_gate);
            return _next.Task;
        }
    }

    private void Run()
    {
        while (TakeNext() is { } delay)
        {
#pragma warning disable RS0030 // this thread exists to sleep
            Thread.Sleep(Sleep);
#pragma warning restore RS0030
            delay.SetResult();
        }
    }

    /// <returns>Null if the thread is idle, and must exit.</returns>
    private TaskCompletionSource? TakeNext()
    {
        lock (_gate)
        {
            if (_next is null) Monitor.Wait(_gate, IdleTime);
            var next = _next;
            _next = null;
            _hasThread = next is not null;
            return next;
        }
    }
}
