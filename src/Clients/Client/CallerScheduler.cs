namespace OrleansKv.Client;

/// <summary>
/// Runs the callbacks of one call on the task scheduler of its caller: in a grain, they may use the grain's state. The
/// rest of the call does not need that scheduler. A synchronization context alone is not resumed, because its thread
/// may be blocked on this very call.
/// </summary>
/// <remarks>
/// A grain that blocks on the call never gets to a queued callback. But before a thread blocks on a task, .NET offers
/// that thread to the task's scheduler. So the caller gets a task of this scheduler, which runs the callbacks on the
/// offered thread. That thread is in the middle of the grain's turn, so nothing else uses the grain's state.
/// </remarks>
/// <param name="patience">How long a callback may wait for the caller's scheduler before the call fails.</param>
internal sealed class CallerScheduler(TimeSpan patience) : TaskScheduler
{
    /// <summary>The upper limit on the wait for the caller's scheduler, which must fit into a timer.</summary>
    private static readonly TimeSpan LongestPatience = TimeSpan.FromDays(1);

    private readonly TaskScheduler _caller = Current;

    /// <summary>The lock for the two fields below. A blocked caller waits on it until one of them changes.</summary>
    private readonly object _gate = new();
    private Action? _nextCallback;
    private bool _hasEnded;

    private Task _call = Task.CompletedTask;

    /// <summary>Returns a task with the outcome of the call, on which the caller may block.</summary>
    public Task<T> AllowBlocking<T>(Task<T> call, CancellationToken cancellation)
    {
        if (_caller == Default || call.IsCompleted) return call;
        _call = call;
        const TaskCreationOptions Isolated =
            TaskCreationOptions.HideScheduler | TaskCreationOptions.RunContinuationsAsynchronously;
#pragma warning disable RS0030 // this scheduler runs the task only after the call has ended
        return Task.Factory.StartNew(() => call.GetAwaiter().GetResult(), cancellation, Isolated, this);
#pragma warning restore RS0030
    }

    /// <summary>Runs a callback on the caller's scheduler. Only one callback may be pending at a time.</summary>
    /// <exception cref="ChangeNotAppliedException">The scheduler is blocked; the callback will never run.</exception>
    public async Task<T> InvokeAsync<T>(Func<T> callback, CancellationToken cancellation)
    {
        if (_caller == Default || _caller == Current) return callback();

        // The scheduler, a blocked caller and the timeout race for the callback. The first to complete this task wins.
        var taken = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var result = new TaskCompletionSource<T>(TaskCreationOptions.RunContinuationsAsynchronously);
        _ = Task.Factory.StartNew(RunOnce, CancellationToken.None, TaskCreationOptions.DenyChildAttach, _caller);
        lock (_gate)
        {
            _nextCallback = RunOnce;
            Monitor.PulseAll(_gate);
        }
        var limit = patience < LongestPatience ? patience : LongestPatience;
        await taken.Task.WaitAsync(limit, RealClock.Time, cancellation)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!taken.TrySetResult()) return await result.Task.ConfigureAwait(false);
        cancellation.ThrowIfCancellationRequested();
        throw new ChangeNotAppliedException(
            "its callback must run on the scheduler of the calling grain or task, which was blocked for "
            + $"{patience.TotalSeconds:0.###} s. Await the call instead of blocking on it.");

        void RunOnce()
        {
            if (!taken.TrySetResult()) return;
            try
            {
                result.SetResult(callback());
            }
            catch (Exception e)
            {
                result.SetException(e);
            }
        }
    }

    protected override void QueueTask(Task task) => _call.ConfigureAwait(false).GetAwaiter().OnCompleted(() =>
    {
        TryExecuteTask(task);
        lock (_gate)
        {
            _hasEnded = true;
            Monitor.PulseAll(_gate);
        }
    });

    /// <summary>
    /// Runs the callbacks on the caller's own thread if that thread is about to block on the call's task.
    /// </summary>
    /// <returns>False, because <see cref="QueueTask"/> completes the task.</returns>
    protected override bool TryExecuteTaskInline(Task task, bool taskWasPreviouslyQueued)
    {
        // Any other thread would run the callbacks concurrently with the grain.
        if (Current != _caller) return false;
        while (WaitForCallback() is { } callback) callback();
        return false;
    }

    protected override IEnumerable<Task> GetScheduledTasks() => [];

    /// <returns>The next callback to run, or null when the call has ended.</returns>
    private Action? WaitForCallback()
    {
        lock (_gate)
        {
            while (_nextCallback is null && !_hasEnded) Monitor.Wait(_gate);
            var callback = _nextCallback;
            _nextCallback = null;
            return callback;
        }
    }
}
