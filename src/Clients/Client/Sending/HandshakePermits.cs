namespace OrleansKv.Client;

/// <summary>
/// Limits the TLS handshakes with one node, and admits the newest waiter first. The wait counts toward the time limit
/// of a connection, so in a standing queue the oldest would never have time to finish. Any connection serves any call.
/// </summary>
internal sealed class HandshakePermits(int count)
{
    private readonly Lock _gate = new();
    private readonly LinkedList<TaskCompletionSource> _waiting = new();
    private int _free = count;

    /// <summary>Waits for a permit, which the caller must release unless the wait is canceled.</summary>
    public async Task TakeAsync(CancellationToken cancellation)
    {
        LinkedListNode<TaskCompletionSource> waiter;
        lock (_gate)
        {
            if (_free > 0)
            {
                _free--;
                return;
            }
            waiter = _waiting.AddLast(new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously));
        }
        using var canceled = cancellation.Register(() =>
        {
            lock (_gate)
                if (waiter.Value.TrySetCanceled(cancellation))
                    _waiting.Remove(waiter);
        });
        await waiter.Value.Task.ConfigureAwait(false);
    }

    public void Release()
    {
        lock (_gate)
        {
            if (_waiting.Last is not { } newest)
            {
                _free++;
                return;
            }
            _waiting.Remove(newest);
            newest.Value.SetResult();
        }
    }
}
