namespace OrleansKv.Faults.Coordination;

/// <summary>
/// The clock of a machine that can be suspended. Meanwhile its time stands still and its timers wait, so a lease is
/// not renewed, and does not notice that it expires.
/// </summary>
internal sealed class SuspendableClock : TimeProvider
{
    private volatile Suspension? _suspension;

    public override long GetTimestamp() => _suspension?.Since ?? base.GetTimestamp();

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
        base.CreateTimer(_ => _ = FireAsync(callback, state), null, dueTime, period);

    public async Task SuspendDuringAsync(Func<Task> action)
    {
        var resumed = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        _suspension = new(base.GetTimestamp(), resumed.Task);
        try
        {
            await action();
        }
        finally
        {
            _suspension = null;
            resumed.SetResult();
        }
    }

    private async Task FireAsync(TimerCallback callback, object? state)
    {
        if (_suspension is { } suspension) await suspension.Resumed;
        callback(state);
    }

    private sealed record Suspension(long Since, Task Resumed);
}
