namespace OrleansKv.Api.Watching;

/// <summary>
/// Limits the memory for large values that are being sent to watchers. A watcher reserves memory before it encodes a
/// value, and releases it once its client has received the value. When memory runs out, the holder of the oldest
/// reservation is disconnected if it is slow; it can resume after its last event.
/// </summary>
internal sealed class WatchMemory(LimitOptions options, TimeProvider clock) : IDisposable
{
    /// <summary>
    /// How many copies of a value are charged: the value, its encoded event, and that event in the connection's
    /// buffers.
    /// </summary>
    private const int Copies = 3;

    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(25);

    private readonly long _most = options.MaxWatchBytes;
    private readonly Lock _gate = new();

    /// <summary>Lets only one of the waiting watchers poll for free memory at a time.</summary>
    private readonly SemaphoreSlim _turn = new(1);

    /// <summary>The memory reservations in use, oldest first.</summary>
    private readonly LinkedList<Share> _shares = new();

    /// <summary>
    /// The values that are waiting for memory, each with the number of watchers that want to send it.
    /// </summary>
    private readonly Dictionary<Value, int> _waiting = new(ReferenceEqualityComparer.Instance);
    private long _taken;
    private long _waitingBytes;

    /// <summary>Waits for the memory to send a value.</summary>
    /// <param name="cutOff">Closes the connection of the client.</param>
    /// <returns>
    /// A reservation, to be disposed; null if too many values are waiting already: the watch must end.
    /// </returns>
    public async ValueTask<Share?> TakeAsync(Value value, Action cutOff, CancellationToken cancellation)
    {
        var share = new Share(this, Copies * JsonBody.BytesOf(value), clock.GetTimestamp(), cutOff);
        if (TryTake(share)) return share;
        if (!TryWait(value)) return null;
        try
        {
            await _turn.WaitAsync(cancellation);
            try
            {
                while (!TryTake(share)) await Task.Delay(Pause, clock, cancellation);
                return share;
            }
            finally
            {
                _turn.Release();
            }
        }
        finally
        {
            EndWait(value);
        }
    }

    public void Dispose() => _turn.Dispose();

    private bool TryTake(Share share)
    {
        Share? slow = null;
        lock (_gate)
        {
            if (_taken + share.Bytes <= _most || _taken == 0)
            {
                share.Since = clock.GetTimestamp();
                _taken += share.Bytes;
                _shares.AddLast(share.Place);
                return true;
            }
            if (_shares.First is { Value: var oldest }
                && clock.GetElapsedTime(oldest.Since) > ApiLimits.WatcherTimeout)
                Return(slow = oldest);
        }
        slow?.CutOff();
        return false;
    }

    private bool TryWait(Value value)
    {
        lock (_gate)
        {
            var known = _waiting.GetValueOrDefault(value);
            if (known == 0 && _waitingBytes + value.Bytes.Length > _most) return false;
            if (known == 0) _waitingBytes += value.Bytes.Length;
            _waiting[value] = known + 1;
            return true;
        }
    }

    private void EndWait(Value value)
    {
        lock (_gate)
        {
            if (--_waiting[value] > 0) return;
            _waiting.Remove(value);
            _waitingBytes -= value.Bytes.Length;
        }
    }

    private void Return(Share share)
    {
        if (share.Place.List is null) return;
        _shares.Remove(share.Place);
        _taken -= share.Bytes;
    }

    internal sealed class Share : IDisposable
    {
        private readonly WatchMemory _memory;

        internal Share(WatchMemory memory, long bytes, long since, Action cutOff) =>
            (_memory, Bytes, Since, CutOff, Place) = (memory, bytes, since, cutOff, new(this));

        internal long Bytes { get; }

        internal long Since { get; set; }

        internal Action CutOff { get; }

        internal LinkedListNode<Share> Place { get; }

        public void Dispose()
        {
            lock (_memory._gate) _memory.Return(this);
        }
    }
}
