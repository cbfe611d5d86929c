namespace OrleansKv.Replication.Clocks;

/// <summary>The pause of one background loop, which any thread can cut short when there is urgent work.</summary>
internal sealed class WakeablePause(TimeProvider time)
{
    private volatile TaskCompletionSource _end = NewEnd();

    /// <summary>Ends the current pause, or the next one if the loop is working.</summary>
    public void Wake() => _end.TrySetResult();

    /// <inheritdoc cref="SharedTick.PauseAsync"/>
    public async Task PauseAsync(int milliseconds, CancellationToken cancellation)
    {
        var end = _end;
        var due = SharedTick.Align(milliseconds, time);
        using var timer = time.CreateTimer(_ => end.TrySetResult(), null, due, Timeout.InfiniteTimeSpan);
        using var canceled = cancellation.Register(() => end.TrySetResult());
        await end.Task;
        // A call of Wake just before this is not lost: the loop has yet to look for its work.
        _end = NewEnd();
    }

    private static TaskCompletionSource NewEnd() => new(TaskCreationOptions.RunContinuationsAsynchronously);
}
