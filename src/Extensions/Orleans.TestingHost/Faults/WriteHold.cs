namespace OrleansKv.TestingHost.Faults;

/// <summary>
/// Holds back the next write of a key until it is released. Its retries are held too, or they would overtake it.
/// </summary>
internal sealed class WriteHold(string key)
{
    private readonly Lock _gate = new();
    private readonly TaskCompletionSource _arrived = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource _released = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource _served = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private string? _id;
    private int _attempts;

    public string Key => key;

    public Task Arrived => _arrived.Task;

    public Task Released => _released.Task;

    public bool IsReleased => Released.IsCompleted;

    /// <returns>True if the attempt must wait for <see cref="Released"/>, and call <see cref="Leave"/> later.</returns>
    public bool TryEnter(IncomingWrite write)
    {
        lock (_gate)
        {
            if (IsReleased || !write.Keys.Contains(key)) return false;
            var isOwnRetry = write is { IsRetry: true, Id: not null } && write.Id == _id;
            if (Arrived.IsCompleted && !isOwnRetry) return false;
            _id = write.Id;
            _attempts++;
            _arrived.TrySetResult();
            return true;
        }
    }

    public void Leave()
    {
        lock (_gate)
            if (--_attempts == 0)
                _served.TrySetResult();
    }

    /// <returns>Completes when the attempts that were held have been served.</returns>
    public Task ReleaseAsync()
    {
        lock (_gate)
        {
            _released.TrySetResult();
            return _attempts == 0 ? Task.CompletedTask : _served.Task;
        }
    }
}
