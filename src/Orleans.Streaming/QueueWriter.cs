using Orleans.Serialization;

namespace OrleansKv.Streaming;

/// <summary>
/// Appends the events of this process to one queue, one entry at a time. That keeps the order of a producer that does
/// not wait for each event, and the events that arrive during a write share the next one.
/// </summary>
internal sealed class QueueWriter(IQueues queues, int queue, Serializer serializer)
{
    /// <summary>With its keys, an entry must fit in a transaction of 1 MiB.</summary>
    public const int MaxBatchBytes = 1_000_000;

    /// <summary>Batches share an entry up to this size: a larger one would only delay the first of them.</summary>
    private const int EntryBytes = 256 * 1024;

    /// <summary>Bounds the memory of producers that do not wait.</summary>
    private const long MaxWaitingBytes = 64 * 1024 * 1024;

    private readonly Lock _gate = new();

    /// <summary>Guarded by the lock, as the next two are.</summary>
    private readonly Queue<Waiter> _waiting = new();
    private long _waitingBytes;
    private bool _isWriting;

    public Task AppendAsync(StoredEvents events)
    {
        if (events.Bytes > MaxBatchBytes)
            throw new OrleansException(
                $"The events for the stream {events.Stream} take {events.Bytes:N0} bytes, and one call may send at "
                + $"most {MaxBatchBytes:N0}: send smaller batches, or store the data elsewhere and send its key.");
        var waiter = new Waiter(events);
        lock (_gate)
        {
            if (_waitingBytes + events.Bytes > MaxWaitingBytes)
                throw new OrleansException(
                    $"The event for the stream {events.Stream} was not stored: {_waitingBytes:N0} bytes of events are "
                    + "waiting for the store. Await OnNextAsync before you send more.");
            _waiting.Enqueue(waiter);
            _waitingBytes += events.Bytes;
            if (_isWriting) return waiter.Task;
            _isWriting = true;
        }
        // The request context of this producer must not travel with the events of others.
        using (ExecutionContext.SuppressFlow()) Task.Run(WriteAsync).Ignore();
        return waiter.Task;
    }

    private async Task WriteAsync()
    {
        while (TakeEntry() is { Count: > 0 } entry)
        {
            try
            {
                var bytes = serializer.SerializeToArray(entry.Select(waiter => waiter.Events).ToArray());
                await queues.AppendAsync(queue, bytes, Providers.ProviderStore.NewId()).ConfigureAwait(false);
                foreach (var waiter in entry) waiter.SetResult();
                // Lets those producers send their next events first, or they would miss every second entry.
                await Task.Yield();
            }
            catch (Exception e) when (e is not OutOfMemoryException)
            {
                FailWaiting(e);
                foreach (var waiter in entry) waiter.SetException(new OrleansException(e.Message));
            }
        }
    }

    /// <returns>Empty if nothing waits; the next event then starts a new writer.</returns>
    private List<Waiter> TakeEntry()
    {
        var (entry, bytes) = (new List<Waiter>(), 0);
        lock (_gate)
        {
            while (entry.Count < EventBatch.PerEntry && _waiting.TryPeek(out var next)
                && (entry.Count == 0 || bytes + next.Events.Bytes <= EntryBytes))
            {
                entry.Add(_waiting.Dequeue());
                bytes += next.Events.Bytes;
            }
            (_waitingBytes, _isWriting) = (_waitingBytes - bytes, entry.Count > 0);
        }
        return entry;
    }

    /// <summary>They would overtake the failed events, which their producers are about to send again.</summary>
    private void FailWaiting(Exception failure)
    {
        lock (_gate)
        {
            while (_waiting.TryDequeue(out var waiter))
                waiter.SetException(new OrleansException(
                    $"The event was not stored, because the one before it failed. {failure.Message}"));
            _waitingBytes = 0;
        }
    }

    private sealed class Waiter(StoredEvents events)
        : TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously)
    {
        public StoredEvents Events => events;
    }
}
